/** Finds later tags in the same series. A series is a version without its last number. */

interface Version {
  readonly tag: string;
  readonly prefix: string;
  readonly numbers: readonly number[];
  /** The tag's suffix, such as `-alpine`. */
  readonly variant: string;
  /** The rebuild number, as in `-ls101` or `-r2`. Not part of the variant. */
  readonly build: number;
}

const form = /^(v?)(\d{1,15}(?:\.\d{1,15}){0,3})(-.+)?$/;
// Detects date-based tags. In 22.04 the last number is a month, so 22.10 is a new release. In 2025.02.1 it is a patch
// number.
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

/** The functions in this file ignore all other tags. Registries allow 128 characters. */
export const isVersionTag = (tag: string): boolean => tag.length <= 128 && versionOf(tag) !== undefined;

const versionsOf = (tags: readonly string[]): Version[] => tags.flatMap((tag) => versionOf(tag) ?? []);

function newestFirst(a: Version, b: Version): number {
  const at = a.numbers.findIndex((number, place) => number !== b.numbers[place]);
  return at < 0
    ? b.numbers.length - a.numbers.length || b.build - a.build
    : (b.numbers[at] ?? -1) - (a.numbers[at] ?? 0);
}

/** Before 1.0, the major version includes the second number. */
const majorLength = ({ numbers }: Version): number => (numbers[0] === 0 ? 2 : 1);

/** Returns `17` for `17.2-alpine`, or undefined if the tag has no major version. */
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

/** If `3.12.1` exists, `3.12` is a moving tag for its series, and `3.13` is a different series. */
export function latestTag(tag: string, tags: readonly string[]): string | undefined {
  const all = versionsOf(tags);
  const own = `${versionOf(tag)?.numbers.join('.')}.`;
  if (all.some(({ numbers }) => numbers.join('.').startsWith(own))) return undefined;
  return all.filter((version) => isLaterTag(version.tag, tag)).sort(newestFirst)[0]?.tag;
}

/**
 * Returns the highest version in any series, which may be the tag itself. Undefined if a number in the variant makes
 * this ambiguous.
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
  // Tags from an old numbering scheme may sort above current ones, so try the highest of each major version early.
  const heads = [...Map.groupBy(sorted, majorOf).values()].flatMap(([head]) => head ?? []);
  return [...new Set([...sorted.slice(0, highestFirst), ...heads, ...sorted])];
}
