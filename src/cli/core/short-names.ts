/** Defines which arguments accept a service name without its application prefix, such as `db` for `shop_db`. */

/** What a name can refer to besides an LRP. These meanings take precedence. */
export type OtherMeaning = 'task' | 'application' | 'event';

export interface NamePlaces {
  /** Index of the argument that names one or more LRPs. */
  readonly argument?: number;
  readonly flags?: readonly string[];
  readonly also?: readonly OtherMeaning[];
  /** Matches only `NAME:PATH`, because an argument without a colon is a local file. */
  readonly needsColon?: true;
  /** No release accepted LRP name prefixes here, so the short service name takes precedence. */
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
  'volume backup-config': { flags: ['in'] },
  why: { ...first, also: ['task'] },
};

/** Splits `db/0:proxy` or `web:80=3` after the name. Returns undefined if the argument cannot name an LRP. */
export function splitName(
  word: string,
  { needsColon }: NamePlaces,
): [name: string, rest: string] | undefined {
  const [, name, rest = ''] = /^([a-zA-Z0-9][\w.-]*)((?:\/\d+)?(?:[:=].*)?)$/s.exec(word) ?? [];
  return name === undefined || (needsColon && !rest.includes(':')) ? undefined : [name, rest];
}

/** Returns the exact match, or else the unique prefix match. */
export function meaningAmong(name: string, known: readonly string[]): string | undefined {
  const begun = known.filter((other) => other.startsWith(name));
  return begun.includes(name) ? name : begun.length === 1 ? begun[0] : undefined;
}
