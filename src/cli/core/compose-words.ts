/** Habits from Docker, Compose and kubectl: Skep runs the unambiguous ones, and has a hint for the others. */

/** Compose-style flags given before the command, such as `-f` and `-p`. */
export interface ProjectFlags {
  readonly files: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  readonly name?: string | undefined;
  readonly directory?: string | undefined;
}

const lists = {
  '-f': 'files',
  '--file': 'files',
  '--env-file': 'envFiles',
  '--profile': 'profiles',
} as const;
const isList = (flag: string): flag is keyof typeof lists => Object.hasOwn(lists, flag);

export const isProjectFlag = (flag: string): boolean =>
  isList(flag) || ['-p', '--project-name', '--project-directory'].includes(flag);

export function withProjectFlag(before: ProjectFlags | undefined, flag: string, value: string): ProjectFlags {
  const flags = before ?? { files: [], envFiles: [], profiles: [] };
  if (flag === '--project-directory') return { ...flags, directory: value };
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
  'rollout status': 'update --watch --or-ready',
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
  apply: "use 'skep up' to deploy or update an application from a Compose file",
  compose: "omit \"compose\": run 'skep up' or 'skep logs' in the directory that contains your Compose file",
  config:
    "use 'skep up --check' to print the parsed configuration, or 'skep export NAME' to print the deployed configuration",
  create: "use 'skep up' to create and start services, or 'skep up --plan' for a preview",
  env: "use 'skep update NAME --env KEY=VALUE' to set an environment variable, or 'skep edit NAME' to edit all variables",
  get: "to list resources, use 'skep ps', 'skep apps', 'skep hosts' or 'skep volumes'",
  kill: "use 'skep stop NAME' to stop a service. To send a signal: skep exec NAME kill -HUP 1",
  ls: "use 'skep apps' to list applications, or 'skep ps' to list services",

  port: "use 'skep ps NAME' to list a service's ports, or 'skep forward NAME PORT' to access one locally",
  pull: "use 'skep up --pull' to pull and deploy newer images",
  push: "'skep up' pushes the images it builds to the hosts. For other images, use 'skep image push IMAGE'",
  rollout:
    "use 'skep history', 'skep rollback', 'skep restart', 'skep pause' or 'skep resume'. To follow an update: skep update --watch NAME",
  service: "use 'skep run', 'skep ps', 'skep update' or 'skep rm' to manage services",
  stack:
    "use 'skep up -f FILE' to deploy a stack, 'skep apps' to list stacks, and 'skep down NAME' to remove one",
  system: "'skep volumes' and 'skep images' show disk usage, and 'skep image prune' removes unused images",
  unpause:
    "Skep has no command to pause or unpause containers. To start a stopped service, use 'skep start NAME'",
  wait: "'skep up' waits for services with deploy.mode: replicated-job. To get a service's exit status: skep task run --like SERVICE --build",
  watch:
    "Skep does not watch files. Run 'skep up' after a change to rebuild and redeploy only the affected services",
};

const deleteVolumes =
  "'skep down' never deletes volumes. Remove each volume afterwards: skep volume rm APP/VOLUME";
const likeService =
  "to run a one-off command with a service's configuration: skep task run --like SERVICE -- COMMAND";
const exitStatus =
  'to run a service with its dependencies and get its exit status: skep task run --like SERVICE --build';
const taskPorts = "tasks cannot publish ports. Deploy the service with 'skep up' instead";
const buildArgs = 'set build.args in the Compose file. Its values can refer to environment variables';
const recreate =
  "use 'skep restart --recreate' for all of the application's containers, or add SERVICE for one service";
const oneInstance = 'use NAME/INDEX, such as web/1; indexes start at 0';
export const pullAlone =
  '--pull takes no value. It checks for newer images; without it, Skep pulls only missing images';
const grace =
  "set the stop timeout on the service, with stop_grace_period in the Compose file or 'skep update --stop-grace'";

/** Hints, keyed by command and flag. */
const flags: Readonly<Record<string, string>> = {
  'build --build-arg': buildArgs,
  'cp --index': oneInstance,
  'cp -r': 'directories are always copied recursively',
  'down -t': grace,
  'down -v': deleteVolumes,
  'down --volumes': deleteVolumes,
  'down --rmi': 'hosts remove unused images automatically. To remove a pushed image: skep image rm IMAGE',
  'down -f': 'put the flag before the command: skep -f FILE down',
  'down -p': 'pass the application as an argument: skep down NAME',
  'exec -d':
    "a command started with 'skep console NAME -- COMMAND' keeps running for ten minutes after you detach. For longer jobs: skep task run --like NAME -d",
  'exec --index': oneInstance,
  'logs --index': oneInstance,

  'logs --no-color': 'use --color never',
  'logs -p': 'put the flag before the command: skep -p NAME logs',
  'ps --services': "use 'skep ps . -o name'",
  'ps --status': "use 'skep ps NAME -o json' and filter the instances by state",
  'restart -t': grace,
  'run --rm': likeService,
  'run --no-deps': likeService,
  'stop -t': grace,
  'task run -w': 'use --workdir',
  'task run --publish': taskPorts,
  'task run --service-ports': taskPorts,
  'up --abort-on-container-exit': exitStatus,
  'up --abort-on-container-failure': exitStatus,
  'up --build-arg': buildArgs,
  'up --exit-code-from': exitStatus,
  'up --no-cache': "run 'skep build --no-cache' first",
  'up --force-recreate': recreate,
  'up --always-recreate-deps': recreate,

  'up --no-build':
    'Skep builds only what has changed. To skip building, replace "build" with "image" in the Compose file',
  'up --no-recreate': 'Skep recreates only services whose configuration has changed; use --plan to list them',
  'up --pull': pullAlone,
  'up --scale': 'set "scale" in the Compose file, or run \'skep scale SERVICE N\' afterwards',
  'up --wait-timeout': 'use --timeout, such as --timeout 90s',
};

const own = (table: Readonly<Record<string, string>>, key: string): string | undefined =>
  Object.hasOwn(table, key) ? table[key] : undefined;

export const wayForCommand = (verb: string): string | undefined => own(commands, verb);

/** @param flag as typed, possibly including `=VALUE` */
export const wayForFlag = (command: string, flag: string): string | undefined =>
  own(flags, `${command} ${flag.split('=')[0]}`);

const isScalePair = (word: string): boolean => /^\w[\w.-]*=[^=]+$/.test(word);

/** kubectl's resource type, as in `svc/web`. `svc/0` is an instance of a service named svc. */
const resourcePrefix = /^(svc|services?|deploy|deployments?)\/(?=[a-z])/i;

/** Rewrites a command line such as `node ls` or `scale web=3`. Returns any other line unchanged. */
export function translateGuess(typed: readonly string[]): readonly string[] {
  const length = Object.hasOwn(guesses, typed.slice(0, 2).join(' ')) ? 2 : 1;
  const equivalent = own(guesses, typed.slice(0, length).join(' '));
  const words = equivalent === undefined ? typed : [...equivalent.split(' '), ...typed.slice(length)];
  if (typed[0] === 'port-forward') return words.map((word) => word.replace(resourcePrefix, ''));
  if (words[0] !== 'scale') return words;
  return words.flatMap((word) => (isScalePair(word) ? word.split('=') : word));
}

export const wayForArguments = (command: string, args: readonly string[]): string | undefined =>
  command === 'scale' && /^\d+$/.test(args[3] ?? '')
    ? `scale one service at a time: skep scale ${args[0]} ${args[1]}`
    : undefined;
