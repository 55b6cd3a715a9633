/**
 * One grammar: `skep NOUN ls|show|add|set|rm`, and one spelling for each idea. The help shows only that spelling. Those
 * of earlier releases and of other tools work in silence.
 */

const nouns =
  'alert backup cert console file host image rehearsal schedule secret server sink task token user';

/** First words, and what each stands for. A plural lists. */
export const otherNames: ReadonlyMap<string, string> = new Map([
  ...nouns.split(' ').map((noun) => [`${noun}s`, `${noun} ls`] as const),
  ['addresses', 'address ls'],
  ['contexts', 'ctx ls'],
  ['registries', 'registry ls'],
  ['context', 'ctx'],
  ['delete', 'rm'],
  ['describe', 'show'],
  ['inspect', 'show'],
  ['lrps', 'ps'],
  ['remove', 'rm'],
  ['sh', 'shell'],
]);

/** Other words for the verb behind a noun. */
export const otherVerbs: ReadonlyMap<string, readonly string[]> = new Map([
  ['ls', ['list']],
  ['show', ['inspect', 'describe']],
  ['add', ['create']],
  ['rm', ['remove', 'delete']],
  ['revoke', ['rm']],
  ['cancel', ['abort']],
]);

export interface Respelling {
  /** As the command declares it, and as earlier releases knew it. */
  readonly released: string;
  /** Absent: another command does it now. */
  readonly now?: string;
  /** Absent: every command that has the flag. */
  readonly commands?: readonly string[];
}

export const respelledFlags: readonly Respelling[] = [
  { released: '--dir', now: '--workdir' },
  { released: '--no-dir', now: '--no-workdir' },
  { released: '--cron', now: '--schedule' },
  { released: '--remove', now: '--rm' },
  { released: '--monitor', now: '-w, --watch' },
  { released: '--watch', now: '-w, --watch', commands: ['update', 'ui'] },
  { released: '--check', now: '--plan', commands: ['upgrade'] },
  { released: '--stop', now: '--cancel', commands: ['rebalance'] },
  // Everywhere else it only ends the waiting.
  { released: '--timeout', now: '--ready-within', commands: ['update', 'restart'] },
  { released: '--timeout', now: '--ready-within, --timeout', commands: ['rollback'] },
  {
    released: '--force',
    now: '--anyway',
    commands: [
      'address add',
      'backup restore',
      'cert revoke',
      'cert rotate-ca finish',
      'host rm',
      'https add',
      'server rm',
      'upgrade',
    ],
  },
  { released: '--json' },
  { released: '--stop', commands: ['restart'] },
  ...['--pause', '--continue', '--abort'].map((released) => ({ released, commands: ['update'] })),
];

/** The commands whose `--plan` is a command of its own. */
export const planCommands: ReadonlyMap<string, string> = new Map([
  ['scale', 'plan scale'],
  ['host drain', 'plan drain'],
]);

/** Flags of those commands that say how a change runs. They do not change where instances go, so the plan drops them. */
export const flagsBesidePlans: readonly string[] =
  '--detach --timeout --deadline --no-deadline --max-parallel --reason --force --anyway --move-volumes'.split(
    ' ',
  );

const verbsOf = (noun: string, verbs: string): string[] => verbs.split(' ').map((verb) => `${noun} ${verb}`);

/**
 * With `--plan` these run until their first question or change: see ../grammar/change.ts. So a command may stand here
 * only if it changes nothing except through the API.
 */
export const guardedChanges: ReadonlySet<string> = new Set([
  ...'run stop start restart rm update rollback settings'.split(' '),
  ...verbsOf('address', 'add rm'),
  ...verbsOf('alert', 'add rm mute unmute'),
  ...verbsOf('app', 'follow sync pause resume unfollow'),
  'brain confirm-loss',
  'cert revoke',
  ...verbsOf('cert rotate-ca', 'start finish cancel'),
  ...verbsOf('file', 'set rm rollback'),
  ...verbsOf('host', 'label cordon uncordon undrain forget'),
  ...verbsOf('https', 'add set rm renew import dns root'),
  'image rm',
  'mesh rekey',
  ...verbsOf('registry', 'set login logout'),
  'rehearsal rm',
  ...verbsOf('route', 'add set rm edge front'),
  ...verbsOf('schedule', 'add set rm run pause resume'),
  ...verbsOf('secret', 'set rm rollback'),
  ...verbsOf('server', 'add rm auto defrag'),
  ...verbsOf('sink', 'add rm'),
  ...verbsOf('task', 'run cancel rm'),
  ...verbsOf('token', 'add revoke'),
  ...verbsOf('user', 'add grant revoke'),
  ...verbsOf('volume', 'add rm rename kept move standby takeover use cancel backup restore'),
  'backup rm',
]);

/** They work, but the help and the completion leave them out. */
export const replacedCommands: ReadonlySet<string> = new Set([
  'cell',
  'cells',
  'brain settings',
  'plan rebalance',
  ...planCommands.values(),
]);

/** Each takes `-w`. */
export const isList = (path: string): boolean =>
  path.endsWith(' ls') ||
  [
    'apps',
    'app show',
    'routes',
    'route show',
    'services',
    'volumes',
    'status',
    'image watched',
    'mesh paths',
  ].includes(path);
