/** Pure logic for watched images: when to poll, how to interpret the result and whether to update automatically. */
import type { ImageNews } from '../../api/images/image-shapes.ts';
import { refuseUnclearZone } from '../../api/schedules/time-zone.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { isBuiltName, isExact, registryHostOf, splitImage } from '../../model/image-name.ts';
import { majorOf } from '../../model/image-series.ts';
import { type ImageWatch, pauseMaxMs, watchEveryMs } from '../../model/image-watch.ts';
import { historyOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { watchText } from '../../wording/images/watch-text.ts';

const retryMs = { least: 60_000, most: 3_600_000 };

/** Throws if the setting is invalid or the cluster does not support it. */
export function refuseWatch(
  state: ClusterState,
  { guid, watchImage }: Pick<DesiredLrp, 'guid' | 'watchImage'>,
): void {
  if (watchImage === undefined) return;
  if (watchImage.rehearse === true && watchImage.autoUpdate === undefined)
    throw new SkepError(
      'InvalidRequest',
      'new images can only be tested in a rehearsal if automatic updates are enabled',
      {
        field: 'watchImage.rehearse',
        hint: 'set an update window with autoUpdate or --auto-update',
      },
    );
  const storedZone = state.desired.get(guid)?.value.watchImage?.timeZone;
  refuseUnclearZone(watchImage.timeZone ?? 'UTC', storedZone, 'watchImage.timeZone');
}

export const isAbout = (watch: ImageWatch, { image, imageDigest }: DesiredLrp): boolean =>
  watch.image === image && watch.imageDigest === imageDigest;

/**
 * Returns the record for the LRP's current image. Findings for a previous image are dropped, since they may be older
 * than this one.
 */
export function watchOf(lrp: DesiredLrp, old: ImageWatch | undefined): ImageWatch {
  if (old !== undefined && isAbout(old, lrp)) return old;
  const { guid, domain, image, imageDigest } = lrp;
  const { tried = [], replaced = [] } = old ?? {};
  const notBefore = old && registryHostOf(old.image) === registryHostOf(image) ? old.notBefore : undefined;
  return { v: 1, guid, domain, image, imageDigest, notBefore, tried, replaced };
}

/** Changing the settings retries a rejected image, with a new rehearsal. */
export function withSettings(watch: ImageWatch, { watchImage }: DesiredLrp, now: Millis): ImageWatch {
  const { newer, askedFor } = watch;
  const isRetried = newer?.refusal !== undefined && watchText(askedFor) !== watchText(watchImage);
  return {
    ...watch,
    askedFor: watchImage,
    ...(isRetried && { newer: { ...newer, refusal: undefined, since: now } }),
  };
}

/** Returns the time of the next poll, backing off after failures. */
export function askAt(
  { askedAt, askedFor, failure }: ImageWatch,
  { watchImage }: DesiredLrp,
  now: Millis,
): Millis {
  if (watchText(askedFor) !== watchText(watchImage)) return 0;
  // Keep polling if the clock was set back.
  if (askedAt === undefined || askedAt > now + retryMs.most) return 0;
  const everyMs = watchImage?.everyMs ?? watchEveryMs;
  if (failure === undefined) return askedAt + everyMs;
  return askedAt + Math.min(Math.max(askedAt - failure.since, retryMs.least), retryMs.most, everyMs);
}

/** Ignores a pause beyond the maximum length, which must come from a wrong clock. */
export const isPaused = ({ notBefore = 0 }: ImageWatch, now: Millis): boolean =>
  now < notBefore && notBefore <= now + pauseMaxMs + retryMs.most;

/** Returns the reason the image cannot be checked against a registry, if any. */
export function whyUnwatchable({ image, pull }: DesiredLrp, isOwn: boolean): string | undefined {
  if (isExact(image)) return 'the image is pinned to a digest, so it never changes';
  if (isOwn || isBuiltName(image))
    return 'the image was built, loaded or pushed rather than pulled from a registry';
  return pull === 'never' ? 'its pull policy is never' : undefined;
}

/** The pinned digest, or a later one whose images are identical for the cells' platforms. */
export const runningDigest = ({ running, imageDigest }: ImageWatch): string | undefined =>
  running?.digest ?? imageDigest;

/** Applies a poll result. A failure keeps earlier findings. */
export function withNews(watch: ImageWatch, news: ImageNews, now: Millis): ImageWatch {
  const { later, highestTag, sameAs, retryAfterMs } = news;
  const before = runningDigest(watch);
  // If a later tag exists, it does not matter that the current one was deleted.
  const digest = news.digest ?? (later && before);
  const failure = later && digest ? undefined : news.failure;
  const asked = {
    ...watch,
    askedAt: now,
    notBefore: retryAfterMs === undefined ? undefined : now + retryAfterMs,
    failure: failure === undefined ? undefined : { since: watch.failure?.since ?? now, text: failure },
  };
  if (digest === undefined || (failure !== undefined && watch.newer !== undefined)) return asked;
  const { name, tag = 'latest' } = splitImage(watch.image);
  const own = before === undefined || sameAs?.includes(before) ? digest : before;
  const major = majorOf(tag) ?? news.major;
  const running = {
    digest: own,
    major: majorOf(tag) ?? (own === digest ? major : undefined) ?? watch.running?.major,
  };
  const newest = later
    ? { image: `${name}:${later.tag}`, digest: later.digest }
    : { image: watch.image, digest };
  if (newest.digest === own) return { ...asked, running, highestTag, newer: undefined };
  const known = watch.newer?.digest === newest.digest ? watch.newer : undefined;
  return { ...asked, running, highestTag, newer: { since: now, ...known, ...newest, major } };
}

/** An earlier definition that had the newer image. */
export function triedIn(state: ClusterState, lrp: DesiredLrp, { newer }: ImageWatch): Definition | undefined {
  return newer && historyOf(state, lrp).find(({ imageDigest }) => imageDigest === newer.digest);
}

/** Returns the reason Skep will not apply the newer image even though automatic updates are on. */
export function whyNoUpdate(state: ClusterState, lrp: DesiredLrp, watch: ImageWatch): string | undefined {
  const { newer, running, tried } = watch;
  if (newer === undefined) return undefined;
  const earlier = triedIn(state, lrp, watch);
  if (earlier?.failed !== undefined) return 'an earlier update to this image failed';
  if (earlier !== undefined || tried.includes(newer.digest)) return `${lrp.guid} has run this image before`;
  // A local image may share its name with an unrelated image in a registry.
  if (lrp.imageDigest === undefined) return 'the digest of the running image is unknown';
  if (newer.major === undefined || running?.major === undefined)
    return 'there is no version tag to confirm that the major version is unchanged';
  if (newer.major !== running.major)
    return `the major version would change from ${running.major} to ${newer.major}`;
  if (lrp.completes === 'must') return `${lrp.guid} would run again`;
  return newer.refusal?.definition === lrp.generation ? newer.refusal.text : undefined;
}
