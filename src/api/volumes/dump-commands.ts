/** Suggests backup hooks that dump a database, with the credentials that its official image takes. */

import { shellWord } from '../../base/core/text.ts';

export interface DatabaseContainer {
  readonly image: string;
  /** The volume's mount path. */
  readonly path: string;
  /** The names of its environment variables. */
  readonly variables: readonly string[];
  readonly args: readonly string[];
}

/** Returns a shell word for the first of these variables that the container has, directly or as `NAME_FILE`. */
type Lookup = (...names: string[]) => string | undefined;

const lookupIn =
  (variables: readonly string[]): Lookup =>
  (...names) =>
    names.flatMap((name) => {
      if (variables.includes(name)) return `"$${name}"`;
      return variables.includes(`${name}_FILE`) ? `"$(cat "$${name}_FILE")"` : [];
    })[0];

const postgresDump = (value: Lookup): string =>
  `pg_dumpall -U ${value('POSTGRES_USER') ?? '"${POSTGRES_USER:-postgres}"'}`;

/** With a random root password, only the application's user can log in, and it sees only its own database. */
function mysqlDump(program: string, value: Lookup): string {
  const setting = (name: string) => value(`MARIADB_${name}`, `MYSQL_${name}`);
  const [root, user, password, database] = ['ROOT_PASSWORD', 'USER', 'PASSWORD', 'DATABASE'].map(setting);
  const isRootLocked = root === undefined || setting('RANDOM_ROOT_PASSWORD') !== undefined;
  const dump = `${program} --single-transaction`;
  if (!isRootLocked || !user || !password || !database)
    return `${root === undefined ? '' : `MYSQL_PWD=${root} `}${dump} -uroot -A`;

  const unprivileged = `--no-tablespaces${program === 'mysqldump' ? ' --loose-set-gtid-purged=OFF' : ''}`;
  return `MYSQL_PWD=${password} ${dump} ${unprivileged} -u${user} --databases ${database}`;
}

function mongoDump(value: Lookup): string {
  const [user, password] = [value('MONGO_INITDB_ROOT_USERNAME'), value('MONGO_INITDB_ROOT_PASSWORD')];
  const login =
    user && password ? ` --username=${user} --password=${password} --authenticationDatabase=admin` : '';
  return `mongodump --archive${login}`;
}

const dumps: readonly [image: RegExp, extension: string, command: (value: Lookup) => string][] = [
  [/^(postgres(ql)?|postgis|timescaledb|pgvector)/, 'sql', postgresDump],
  [/^mariadb/, 'sql', (value) => mysqlDump('mariadb-dump', value)],
  [/^(mysql|percona)/, 'sql', (value) => mysqlDump('mysqldump', value)],
  [/^mongo(db)?$/, 'archive', mongoDump],
];

/** The password that a Redis command line sets, unless a shell computes it. */
export function requirePassIn(args: readonly string[]): string | undefined {
  const index = args.indexOf('--requirepass');
  if (index >= 0) return args[index + 1];
  const [, quoted, bare] =
    /--requirepass\s+(?:['"]([^'"$`]+)['"]|([^\s'"$`;]+))(?=\s|;|$)/.exec(args.join(' ')) ?? [];
  return quoted ?? bare;
}

/** redis-cli exits with 0 even if the server refuses, so the reply is checked. The host supplies a literal password. */
function redisSave(name: string, { variables, args }: DatabaseContainer): string {
  const value = lookupIn(variables);
  const [, variable = '', file] =
    /--requirepass\s+"?\$(?:\{?(\w+)|\(cat ([\w./-]+)\))/.exec(args.join(' ')) ?? [];
  const guessed = requirePassIn(args) === undefined ? value('REDIS_PASSWORD', 'VALKEY_PASSWORD') : undefined;
  const password = file === undefined ? (value(variable) ?? guessed) : `"$(cat ${file})"`;
  const login = password === undefined ? '' : `REDISCLI_AUTH=${password} `;
  return `reply=$(${login}${name}-cli save) && echo "$reply" && [ "$reply" = OK ]`;
}

/** Suggests commands that write a database dump to the volume for the duration of the backup. */
export function proposalFor(container: DatabaseContainer): { before: string; after?: string } | undefined {
  const { image, path, variables } = container;
  const name = (image.split('@')[0]?.split('/').at(-1) ?? '').replace(/:.*/, '');
  // The Redis and Valkey images save their data in /data.
  if ((name === 'redis' || name === 'valkey') && path === '/data')
    return { before: redisSave(name, container) };

  const [, extension, command] = dumps.find(([pattern]) => pattern.test(name)) ?? [];
  if (command === undefined || shellWord(path) !== path) return undefined;
  const file = `${path}/skep-dump.${extension}`;
  return { before: `${command(lookupIn(variables))} > ${file}`, after: `rm -f ${file}` };
}
