/** Where a command line may name a service without its application: `db` for `shop_db`. */

/** What else a name could mean in release 0.1.0, besides an LRP. Such a meaning counts first. */
export type OtherMeaning = 'task' | 'application' | 'event';

export interface NamePlaces {
  /** The argument that names one LRP, or several. */
  readonly argument?: number;
  readonly flags?: readonly string[];
  readonly also?: readonly OtherMeaning[];
  /** Only `NAME:PATH` counts, because a word without a colon is a file of this machine. */
  readonly needsColon?: true;
  /** No release took the beginning of another LRP's name here, so the service counts first. */
  readonly isWhole?: true;
}

const first = { argument: 0 };
const whole = { ...first, isWhole: true } as const;

export const namePlaces: Readonly<Record<string, NamePlaces | undefined>> = {
  'alert mute': first,
  'alert unmute': first,
  attach: first,
  console: { ...first, also: ['task'] },
  'console ls': first,
  cp: { needsColon: true, isWhole: true },
  diff: first,
  events: { ...first, also: ['event'] },
  exec: first,
  forward: whole,
  history: { ...first, also: ['application'] },
  logs: first,
  'plan scale': first,
  ps: first,
  restart: whole,
  rm: whole,
  rollback: { ...whole, also: ['application'] },
  'route add': { argument: 1 },
  'route ls': { flags: ['lrp'] },
  'route set': { argument: 1 },
  routes: { flags: ['lrp'] },
  scale: whole,
  'schedule add': { flags: ['like', 'in'] },
  start: whole,
  stop: whole,
  'task run': { flags: ['like'] },
  top: first,
  update: whole,
  'volume backup': { flags: ['in'] },
  'volume backup-config': { flags: ['in'] },
  why: { ...first, also: ['task'] },
};

/** Cuts `db/0:proxy` or `web:80=3` behind the name. Undefined: the word names no LRP. */
export function splitName(
  word: string,
  { needsColon }: NamePlaces,
): [name: string, rest: string] | undefined {
  const [, name, rest = ''] = /^([a-zA-Z0-9][\w.-]*)((?:\/\d+)?(?:[:=].*)?)$/s.exec(word) ?? [];
  return name === undefined || (needsColon && !rest.includes(':')) ? undefined : [name, rest];
}

/** The same name, or the only one that begins so. */
export function meaningAmong(name: string, known: readonly string[]): string | undefined {
  const begun = known.filter((other) => other.startsWith(name));
  return begun.includes(name) ? name : begun.length === 1 ? begun[0] : undefined;
}
