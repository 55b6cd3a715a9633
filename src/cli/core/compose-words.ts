/** Habits from Docker, Compose and kubectl: Skep runs the unambiguous ones, and has a hint for the others. */

/** What `-f`, `-p`, `--env-file` and `--profile` before a command say. */
export interface ProjectFlags {
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  readonly name?: string | undefined;
}

const lists = {
  '-f': 'files',
  '--file': 'files',
  '--env-file': 'envFiles',
  '--profile': 'profiles',
} as const;
const isList = (flag: string): flag is keyof typeof lists => Object.hasOwn(lists, flag);

export const isProjectFlag = (flag: string): boolean =>
  isList(flag) || flag === '-p' || flag === '--project-name';

export function withProjectFlag(before: ProjectFlags | undefined, flag: string, value: string): ProjectFlags {
  const flags = before ?? { files: [], envFiles: [], profiles: [] };
  return isList(flag)
    ? { ...flags, [lists[flag]]: [...flags[lists[flag]], value] }
    : { ...flags, name: value };
}

/** The first words of another tool's command, and Skep's equivalent. */
const guesses: Readonly<Record<string, string>> = {
  cordon: 'host cordon',
  'diff -f': 'up --plan -f',
  drain: 'host drain',
  'get apps': 'apps',
  'get deployments': 'ps',
  'get events': 'events',
  'get hosts': 'hosts',
  'get nodes': 'hosts',
  'get pods': 'ps',
  'get routes': 'routes',
  'get secrets': 'secrets',
  'get services': 'services',
  'get volumes': 'volumes',
  info: 'status',
  node: 'host',
  nodes: 'hosts',
  'port-forward': 'forward',
  'rollout history': 'history',
  'rollout pause': 'pause',
  'rollout restart': 'restart',
  'rollout resume': 'resume',
  'rollout status': 'update --watch',
  'rollout undo': 'rollback',
  'service inspect': 'show',
  'service logs': 'logs',
  'service ls': 'ps',
  'service ps': 'ps',
  'service rollback': 'rollback',
  'service scale': 'scale',
  'stack ls': 'apps',
  'stack ps': 'ps --app',
  'stack services': 'app show',
  stats: 'top',
  uncordon: 'host uncordon',
};

const commands: Readonly<Record<string, string>> = {
  apply: 'skep up runs or changes what a Compose file describes',
  build: 'skep up builds what has changed, and skep up --pull builds everything again',
  compose: "leave that word out: 'skep up' and 'skep logs' work in the directory of a Compose file",
  config: 'skep up --check prints what Skep reads, and skep export NAME what runs',
  create: 'skep up creates and starts; skep up --plan only shows what it would do',
  env: 'skep update NAME --env KEY=VALUE sets a variable, and skep edit NAME has them all',
  get: 'a plural lists: skep apps, skep hosts, skep volumes. skep ps lists what runs',
  kill: 'skep stop NAME stops it. To send a signal: skep exec NAME kill -HUP 1',
  ls: 'skep apps lists the applications, and skep ps what runs',

  port: 'skep services lists the ports, and skep forward NAME PORT brings one to this machine',
  pull: 'skep up --pull asks the registries for newer images, and updates to them',
  push: 'skep up sends what it builds to the cells; for another image: skep image push IMAGE',
  rollout:
    'use skep history, rollback, restart, pause or resume. To follow an update: skep update --watch NAME',
  service: 'use skep run, ps, update or rm to manage services',
  stack: 'skep up -f FILE runs a stack file, skep apps lists what runs, and skep down NAME removes it',
  system: 'skep volumes and skep images show disk usage, and skep image prune removes unused images',
  unpause: 'Skep freezes no container. skep start NAME starts what skep stop has stopped',
  watch: 'Skep watches no directory. Type skep up after a change: it builds and replaces only what differs',
};

const deleteVolumes = 'skep down deletes no data. Afterwards, delete each volume: skep volume rm APP/VOLUME';
const likeService = 'to run a command like a service, once: skep task run --like SERVICE -- COMMAND';
const recreate = 'skep restart replaces the containers: all of the application, or those of one SERVICE';
const oneInstance = 'write NAME/INDEX, such as web/1; Skep counts from 0';
export const pullAlone =
  '--pull takes no value. It asks the registries for newer images; without it, Skep pulls only what is missing';
const grace =
  'the time to stop belongs to the service: stop_grace_period in its file, or --stop-grace of skep update';

/** By the command and the flag. */
const flags: Readonly<Record<string, string>> = {
  'cp --index': oneInstance,
  'cp --all': 'copy to each instance, as NAME/INDEX:PATH',
  'cp -r': 'a directory needs no flag',
  'down -t': grace,
  'down -v': deleteVolumes,
  'down --volumes': deleteVolumes,
  'down --rmi': 'cells remove unused images by themselves; for a pushed one: skep image rm IMAGE',
  'down -f': 'put it before the command: skep -f FILE down',
  'down -p': 'name the application: skep down NAME',
  'exec -d':
    'skep console NAME -- COMMAND runs on for ten minutes after you leave. For longer: skep task run --like NAME -d',
  'exec --index': oneInstance,
  'logs --index': oneInstance,

  'logs --no-color': 'use --color never',
  'logs -p': 'put it before the command: skep -p NAME logs',
  'ps --services': 'use skep ps . -o name',
  'restart -t': grace,
  'run --rm': likeService,
  'run --no-deps': likeService,
  'stop -t': grace,
  'up --force-recreate': recreate,
  'up --always-recreate-deps': recreate,

  'up --no-build': 'Skep builds only what has changed. To build nothing, name an image in place of build',
  'up --no-deps': 'Skep leaves a dependency alone unless its lines have changed; --plan shows that',
  'up --no-recreate': 'Skep replaces only services whose lines have changed; --plan shows them',
  'up --pull': pullAlone,
  'up --scale': 'set scale in the file, or type skep scale SERVICE N afterwards',
  'up --wait-timeout': 'use --timeout, such as --timeout 90s',
};

const own = (table: Readonly<Record<string, string>>, key: string): string | undefined =>
  Object.hasOwn(table, key) ? table[key] : undefined;

export const wayForCommand = (verb: string): string | undefined => own(commands, verb);

/** @param flag as typed, also with `=VALUE` */
export const wayForFlag = (command: string, flag: string): string | undefined =>
  own(flags, `${command} ${flag.split('=')[0]}`);

const isScalePair = (word: string): boolean => /^\w[\w.-]*=\d+$/.test(word);

/** Rewrites a command line such as `node ls` or `scale web=3`. Returns any other line unchanged. */
export function translateGuess(typed: readonly string[]): readonly string[] {
  const length = Object.hasOwn(guesses, typed.slice(0, 2).join(' ')) ? 2 : 1;
  const equivalent = own(guesses, typed.slice(0, length).join(' '));
  const words = equivalent === undefined ? typed : [...equivalent.split(' '), ...typed.slice(length)];
  if (words[0] !== 'scale') return words;
  return words.flatMap((word) => (isScalePair(word) ? word.split('=') : word));
}

export const wayForArguments = (command: string, args: readonly string[]): string | undefined =>
  command === 'scale' && /^\d+$/.test(args[3] ?? '')
    ? `scale one service at a time: skep scale ${args[0]} ${args[1]}`
    : undefined;
