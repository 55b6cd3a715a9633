/** Name resolution rules shared by the CLI and the terminal UI. `src/client/names.ts` fetches the known names. */
import { SkepError } from '../base/core/errors.ts';
import { someOf } from '../base/core/text.ts';
import { didYouMean } from '../base/core/words.ts';
import { lrpNameOf } from '../model/application-names.ts';

/** In order of precedence when resources share a name. `KIND:NAME` selects a kind explicitly. */
export const nameKinds = ['lrp', 'task', 'schedule', 'host', 'app', 'volume', 'route'] as const;
export type NameKind = (typeof nameKinds)[number];

export interface Named {
  readonly kind: NameKind;
  /** The full name, such as `shop_web`, `shop/data` or `shop.example.com/api`. */
  readonly name: string;
  /** Filters by instance index. */
  readonly index?: number | undefined;
  /** The LRPs that mount the volume or serve the route. */
  readonly lrps?: readonly string[] | undefined;
  /** Set for a host that is lost, or drained and offline. */
  readonly isAway?: boolean | undefined;
}

export interface NameQuestion {
  /** The resource kinds to search. Defaults to all. */
  readonly kinds?: readonly NameKind[] | undefined;
  /** Allows short names for this application's services, schedules and volumes. */
  readonly application?: string | undefined;
  /** Disables prefix matching. Set for every command that changes something. */
  readonly isWhole?: boolean | undefined;
  /** The noun for the not-found error. Defaults to the name of the kind. */
  readonly noun?: string | undefined;
}

export const kindWord = (kind: NameKind): string =>
  kind === 'lrp' ? 'service' : kind === 'app' ? 'application' : kind;

const prefixes = new Map<string, NameKind>([
  ...nameKinds.map((kind) => [kind, kind] as const),
  ['service', 'lrp'],
  ['cell', 'host'],
  ['application', 'app'],
]);

/** Reads `host:h1`, `web/2` and `shop/data`. `lrp` is the name without an index. */
export function partsOfName(typed: string) {
  const [, prefix = '', rest = ''] = /^([a-z]+):(.+)$/s.exec(typed) ?? [];
  const kind = prefixes.get(prefix);
  const name = kind === undefined ? typed : rest;
  const [, lrp = name, index] = /^([^/]+)\/(\d{1,9})$/.exec(name) ?? [];
  return { kind, name, lrp, index: index === undefined ? undefined : Number(index) };
}

const listedMax = 10;

/**
 * Resolves a full name first, then a short name, then a unique prefix. Throws `InvalidRequest` for an ambiguous prefix,
 * and `ResourceNotFound` with a suggestion if nothing matches.
 */
export function meaningOf(typed: string, known: readonly Named[], question: NameQuestion = {}): Named {
  const { application, isWhole, kinds: allowed = nameKinds } = question;
  const { kind, name, lrp, index } = partsOfName(typed);
  const kinds = allowed.filter((one) => one === (kind ?? one));
  const all = kinds.flatMap((wanted) => known.filter((one) => one.kind === wanted));
  const wordFor = (one: Named): string => (one.kind === 'lrp' ? lrp : name);
  const begun = isWhole || name === '' ? [] : all.filter((one) => one.name.startsWith(wordFor(one)));
  const found =
    all.find((one) => one.name === wordFor(one)) ??
    all.find(
      (one) => application !== undefined && one.name === wholeName(one.kind, application, wordFor(one)),
    ) ??
    (begun.length === 1 ? begun[0] : undefined);
  if (found !== undefined) return found.kind === 'lrp' && index !== undefined ? { ...found, index } : found;
  if (begun.length > 0) {
    const message = `${JSON.stringify(name)} is ambiguous: it matches ${someOf(begun.map((one) => one.name).sort(), listedMax)}`;
    throw new SkepError('InvalidRequest', message, {
      field: 'name',
      hint: 'use a longer prefix or the full name',
    });
  }
  const [only] = allowed.length === 1 ? allowed : kinds.length === 1 ? kinds : [];
  const what = only === undefined ? 'resource' : (question.noun ?? kindWord(only));
  throw new SkepError(
    'ResourceNotFound',
    `${what} ${JSON.stringify(kinds.length === 0 ? typed : name)} not found`,
    {
      field: 'name',
      hint: nearHint(name, all) ?? "list names with 'skep ps', 'skep task ls' or 'skep hosts'",
    },
  );
}

/** Suggests full names, because users type short names even outside an application's directory. */
function nearHint(name: string, known: readonly Named[]): string | undefined {
  const names = known.map((one) => one.name);
  const whole = names.filter((one) => one.endsWith(`_${name}`) || one.endsWith(`/${name}`));
  if (whole.length === 0) return didYouMean(name, names);
  return `include the application in the name: ${someOf(whole.sort(), listedMax)}`;
}

/** Like `meaningOf`, for names of a single kind. */
export const nameAmong = (kind: NameKind, typed: string, known: readonly string[], noun?: string): string =>
  meaningOf(
    typed,
    known.map((name) => ({ kind, name })),
    { kinds: [kind], noun },
  ).name;

function wholeName(kind: NameKind, application: string, short: string): string | undefined {
  if (kind === 'volume') return `${application}/${short}`;
  return kind === 'lrp' || kind === 'schedule' ? lrpNameOf(application, short) : undefined;
}
