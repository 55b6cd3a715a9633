/** Which tags are later versions of the same series. A series is all of a version but its last number. */

interface Version {
  readonly tag: string;
  readonly prefix: string;
  readonly numbers: readonly number[];
  /** Such as `-alpine`. */
  readonly variant: string;
}

// A leading zero marks a release by date, as in 22.04. Such a tag has no series.
const form = /^(v?)((?:0|[1-9]\d{0,14})(?:\.(?:0|[1-9]\d{0,14})){0,3})(-.+)?$/;
const preRelease = /-(alpha|beta|rc|pre|preview|dev|nightly|snapshot|canary|next|m\d)(?![a-z])/i;

function versionOf(tag: string): Version | undefined {
  const [, prefix = '', numbers, variant = ''] = form.exec(tag) ?? [];
  if (numbers === undefined || preRelease.test(variant)) return undefined;
  return { tag, prefix, numbers: numbers.split('.').map(Number), variant };
}

const versionsOf = (tags: readonly string[]): Version[] => tags.flatMap((tag) => versionOf(tag) ?? []);

function newestFirst(a: Version, b: Version): number {
  const at = a.numbers.findIndex((number, place) => number !== b.numbers[place]);
  return at < 0 ? b.numbers.length - a.numbers.length : (b.numbers[at] ?? -1) - (a.numbers[at] ?? 0);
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
  return all.filter((one) => isLaterTag(one.tag, tag)).sort(newestFirst)[0]?.tag;
}

/** The version tags that may name the same image as a tag such as `latest` or `alpine`, the newest first. */
export function likelyVersions(tag: string, tags: readonly string[]): string[] {
  const all = versionsOf(tags).filter((one) => majorOf(one.tag) !== undefined);
  const named = all.filter(({ variant }) => variant === `-${tag}`);
  const fitting = named.length > 0 ? named : all.filter(({ variant }) => variant === '');
  return fitting.sort(newestFirst).map((one) => one.tag);
}
