/** Which tags are later versions of the same series. A series is all of a version but its last number. */

interface Version {
  readonly tag: string;
  readonly prefix: string;
  readonly numbers: readonly number[];
  /** Such as `-alpine`. */
  readonly variant: string;
  /** The number of a rebuild, as in `-ls101` and `-r2`. It is no part of the variant. */
  readonly build: number;
}

const form = /^(v?)(\d{1,15}(?:\.\d{1,15}){0,3})(-.+)?$/;
// In 22.04 the last number is a month, and 22.10 is another release. In 2025.02.1 it counts patches.
const endsWithDate = /(^|\.)0\d+$/;
const rebuild = /(?<=-ls|-r)\d{1,15}$/;
const preRelease = /-(alpha|beta|rc|pre|preview|dev|nightly|snapshot|canary|next|m\d)(?![a-z])/i;

function versionOf(tag: string): Version | undefined {
  const [, prefix = '', numbers, variant = ''] = form.exec(tag) ?? [];
  if (numbers === undefined || endsWithDate.test(numbers) || preRelease.test(variant)) return undefined;
  const build = Number(rebuild.exec(variant)?.[0] ?? 0);
  return {
    tag,
    prefix,
    numbers: numbers.split('.').map(Number),
    variant: variant.replace(rebuild, ''),
    build,
  };
}

/** No other tag counts for the functions of this file. A registry allows 128 characters. */
export const isVersionTag = (tag: string): boolean => tag.length <= 128 && versionOf(tag) !== undefined;

const versionsOf = (tags: readonly string[]): Version[] => tags.flatMap((tag) => versionOf(tag) ?? []);

function newestFirst(a: Version, b: Version): number {
  const at = a.numbers.findIndex((number, place) => number !== b.numbers[place]);
  return at < 0
    ? b.numbers.length - a.numbers.length || b.build - a.build
    : (b.numbers[at] ?? -1) - (a.numbers[at] ?? 0);
}

/** Before 1.0, the second number is the major version too. */
const majorLength = ({ numbers }: Version): number => (numbers[0] === 0 ? 2 : 1);

/** `17` for `17.2-alpine`. Undefined: the tag does not say. */
export function majorOf(tag: string): string | undefined {
  const version = versionOf(tag);
  if (version === undefined || version.numbers.length < majorLength(version)) return undefined;
  return version.numbers.slice(0, majorLength(version)).join('.');
}

/** Whether a later tag of its series can exist. */
export function hasSeries(tag: string): boolean {
  const version = versionOf(tag);
  return version !== undefined && version.numbers.length > majorLength(version);
}

export function isLaterTag(tag: string, than: string): boolean {
  const [later, own] = [versionOf(tag), versionOf(than)];
  if (later === undefined || own === undefined || !hasSeries(than)) return false;
  const seriesOf = ({ prefix, numbers, variant }: Version) =>
    `${prefix}${numbers.slice(0, -1).join('.')}${variant}`;
  return seriesOf(later) === seriesOf(own) && newestFirst(later, own) < 0;
}

/** Where `3.12.1` exists, `3.12` is itself the name of a series: it moves, and `3.13` is another series. */
export function latestTag(tag: string, tags: readonly string[]): string | undefined {
  const all = versionsOf(tags);
  const own = `${versionOf(tag)?.numbers.join('.')}.`;
  if (all.some(({ numbers }) => numbers.join('.').startsWith(own))) return undefined;
  return all.filter((version) => isLaterTag(version.tag, tag)).sort(newestFirst)[0]?.tag;
}

/**
 * The highest version of any series, which may be the tag itself. Undefined: nobody can tell, because the variant has a
 * number of unknown meaning.
 */
export function highestTag(tag: string, tags: readonly string[]): string | undefined {
  const own = versionOf(tag);
  if (own === undefined) return undefined;
  const higher = versionsOf(tags)
    .filter(
      (version) =>
        version.numbers.length === own.numbers.length &&
        newestFirst({ ...version, build: own.build }, own) < 0,
    )
    .sort(newestFirst);
  const best = higher.find(({ variant }) => variant === own.variant) ?? higher[0];
  return best?.tag ?? (/\d/.test(own.variant) ? undefined : tag);
}

export const highestFirst = 10;

/** The version tags that may name the same image as a tag such as `latest` or `alpine`, the likeliest first. */
export function likelyVersions(tag: string, tags: readonly string[]): string[] {
  const all = versionsOf(tags).filter((version) => majorOf(version.tag) !== undefined);
  const named = all.filter(({ variant }) => variant === `-${tag}`);
  const fitting = named.length > 0 ? named : all.filter(({ variant }) => variant === '');
  const sorted = fitting.sort(newestFirst).map((version) => version.tag);
  // Tags of an earlier numbering may be higher than today's, so the highest of each major version comes early.
  const heads = [...Map.groupBy(sorted, majorOf).values()].flatMap(([head]) => head ?? []);
  return [...new Set([...sorted.slice(0, highestFirst), ...heads, ...sorted])];
}
