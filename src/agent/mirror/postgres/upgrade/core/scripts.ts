/** The shell scripts of a major upgrade. They need only a POSIX shell, and take users' text as variables. */

import { z } from 'zod';
import { serverFiles } from '../../core/qualify.ts';
import { configFiles } from '../../core/queries.ts';

export const roots = { old: '/skep-old', new: '/skep-new' } as const;
/** The containers share a network that has only a loopback interface. */
export const hosts = { old: '127.0.0.1', new: '/dev/shm' } as const;

/** A container's main process. It shuts down the server, if there is one, before it exits. */
export const idleScript = `
stop() {
  pid=$(head -n 1 "$PGDATA/postmaster.pid") && [ "$pid" -gt 1 ] && kill -INT "$pid" || exit 0
  while [ -e "$PGDATA/postmaster.pid" ]; do sleep 0.1; done
  exit 0
}
trap stop INT
sleep 2147483647 &
wait`;

/** Its input ends when the agent does, which stops the container. */
export const agentWatchScript = 'cat >/dev/null; kill -INT 1';

/** PostgreSQL's tools refuse to run as a user without a name. */
export const addUserScript = `
grep -q "^[^:]*:[^:]*:$OWNER_UID:" /etc/passwd || echo "skep:x:$OWNER_UID:$OWNER_GID::/:/bin/sh" >>/etc/passwd`;

/** A link to another mount leads nowhere in these containers. */
export const checkWalScript = `[ -d "$OLD_DATA/pg_wal" ] || { echo 'pg_wal links to another directory. Move it into the data directory' >&2; exit 1; }`;

/** Fails if the new version rejects a setting. Included files may be mounts, which this container lacks. */
export const checkConfigScript = `
mkdir /dev/shm/check
cd /dev/shm/check
for file in postgresql.conf postgresql.auto.conf; do
  touch $file
  [ ! -e "$OLD_DATA/$file" ] || sed '/^[[:space:]]*include/d' "$OLD_DATA/$file" >$file
done
postgres -D . -C shared_preload_libraries`;

/** These override postgresql.auto.conf. Nothing but the dump or the restore may run on a server. */
const commonOptions = `config_file=/dev/shm/empty.conf ident_file=/dev/shm/empty.conf hba_file=/dev/shm/hba.conf
  unix_socket_directories=/dev/shm port=5432 ssl=off autovacuum=off max_worker_processes=0 archive_mode=off
  synchronous_standby_names= shared_buffers=128MB huge_pages=off max_connections=20 max_locks_per_transaction=4096
  logging_collector=off log_destination=stderr log_line_prefix= log_statement=none log_min_duration_statement=-1
  lc_messages=C`;

const asOptions = (settings: string): string =>
  `${commonOptions} ${settings}`
    .split(/\s+/)
    .map((setting) => `-c ${setting}`)
    .join(' ');

const writeConfig = `
touch /dev/shm/empty.conf
printf 'local all all trust\\nhost all all 127.0.0.1/32 trust\\n' >/dev/shm/hba.conf`;

const startServer = (options: string): string =>
  `pg_ctl start -s -w -t 86400 -l /dev/shm/log -o "${options}" 2>/dev/null || { cat /dev/shm/log >&2; exit 1; }`;

/**
 * Prints the name of the superuser that initdb created, which single-user mode needs no name to ask for. The server
 * deletes no WAL, since a mirror or an archive still needs it if the upgrade fails.
 */
export function startOldScript(major: number): string {
  const keepWal = major >= 13 ? 'wal_keep_size=1TB' : 'wal_keep_segments=65536';
  const options = asOptions(
    `listen_addresses=${hosts.old} shared_preload_libraries= default_transaction_read_only=on ${keepWal}`,
  );
  return `${writeConfig}
rm -f "$PGDATA/postmaster.pid"
echo "select encode(convert_to(rolname::text, 'UTF8'), 'hex') as superuser from pg_authid where oid = 10" |
  postgres --single ${options} template1
${startServer(options)}`;
}

export const superuserIn = (output: string): string =>
  decodeURIComponent((/superuser = "(\w+)"/.exec(output)?.[1] ?? '').replaceAll(/../g, '%$&'));

const psql = 'psql -XqAtw -v ON_ERROR_STOP=1';
/** Roles and databases may have settings that would break these sessions. */
const sessionOptions = `export PGOPTIONS='-c search_path=pg_catalog -c statement_timeout=0 -c role=none'`;

/** Lists what a dump would silently leave out. On a running server, a recently prepared transaction is still in flight. */
const obstaclesSql = (isPending: string): string => `array(
  select 'tablespace ' || spcname from pg_tablespace where spcname not in ('pg_default', 'pg_global')
  union all select 'replication slot ' || slot_name from pg_replication_slots where not temporary
  union all select 'subscription ' || subname from pg_subscription
  union all select 'prepared transaction ' || gid from pg_prepared_xacts where ${isPending}
  union all select 'database ' || datname || ', which does not allow connections' from pg_database
    where not datallowconn and datname <> 'template0'
  limit 5
)`;

export const obstaclesQuery = {
  sql: `select to_json(${obstaclesSql("prepared < now() - interval '1 minute'")});`,
  schema: z.array(z.string()),
};

/** Prints what initdb needs, and the obstacles. */
export const describeScript = `${sessionOptions}
${psql} -h ${hosts.old} -d template1 <<'END'
select json_build_object(
  'encoding', pg_encoding_to_char(encoding), 'collate', datcollate, 'ctype', datctype,
  'hasChecksums', current_setting('data_checksums') = 'on', 'obstacles', ${obstaclesSql('true')}
) from pg_database where datname = 'template0'
END`;

export const createDirectoryScript = `
mkdir -p "$PGDATA"
path=$PGDATA
while [ "$path" != "" ]; do
  chown "$OWNER_UID:$OWNER_GID" "$path"
  chmod 755 "$path"
  path=\${path%/*}
done`;

/** The host flushes the whole copy at the end, so the server need not. */
export const startNewScript = `${writeConfig}
initdb --no-sync --auth=trust --username="$PGUSER" --locale=C --encoding="$ENCODING" \\
  --lc-collate="$COLLATE" --lc-ctype="$CTYPE" $CHECKSUMS >/dev/null
printf "shared_preload_libraries = '%s'\\n" "$(printf %s "$LIBRARIES" | sed "s/['\\\\\\\\]/&&/g")" >/dev/shm/empty.conf
${startServer(asOptions('listen_addresses= ident_file=/dev/null fsync=off full_page_writes=off max_wal_size=256MB'))}`;

/**
 * `--clean` recreates `postgres` and `template1` with their own locales. The superuser exists already, so the two
 * statements that would recreate it are left out. A pipeline hides the dump's exit status, hence the marker file.
 */
export const restoreScript = `
export PGOPTIONS='-c statement_timeout=0 -c role=none'
{ pg_dumpall -w -h ${hosts.old} --clean --if-exists --quote-all-identifiers && touch /dev/shm/dumped; } | {
  while IFS= read -r line; do
    [ "$line" != "CREATE ROLE $QUOTED_USER;" ] || break
    [ "$line" = "DROP ROLE IF EXISTS $QUOTED_USER;" ] || printf '%s\\n' "$line"
  done
  cat
} | ${psql} -v VERBOSITY=terse -h ${hosts.new} -d postgres >/dev/null
[ -e /dev/shm/dumped ]`;

/** A dump has no planner statistics, and queries can be very slow without them. */
export const analyzeScript = `${sessionOptions}
vacuumdb -w -q -h ${hosts.new} --all --analyze-only`;

/**
 * Prints `ROWS NAME` for each table on $PGHOST. Materialized views are refreshed by the restore, and an extension's
 * own tables can differ between its versions, so neither is counted.
 */
export const countRowsScript = `${sessionOptions}
databases=$(${psql} -d template1 -c 'select datname from pg_database where datallowconn')
printf '%s\\n' "$databases" | while IFS= read -r database; do
  PGDATABASE=$database ${psql} <<'END' || exit 1
select format('select count(*) || %L from only %s', ' ' || to_json(format('%I.%s', current_database(), oid::regclass)), oid::regclass)
  from pg_class c where relkind = 'r' and relpersistence <> 't' and (
    relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
    or oid = 'pg_largeobject_metadata'::regclass
  ) and not exists(select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')
\\gexec
END
done`;

export const stopNewScript = 'pg_ctl stop -s -w -t 86400 -m fast';

const recreatedFiles = [...serverFiles].filter((name) => !configFiles.includes(name)).join('|');

/** Copies the configuration and every other file that is not part of the database, inside and around its directory. */
export const copyFilesScript = `
copy() {
  [ -e "$1" ] || [ -L "$1" ] || return 0
  mkdir -p "$2"
  cp -a "$1" "$2/"
}
from=${roots.old} to=${roots.new}
while [ "$from" != "$OLD_DATA" ]; do
  next=\${OLD_DATA#"$from"/}
  next=\${next%%/*}
  for path in "$from"/* "$from"/.[!.]* "$from"/..?*; do
    [ "$path" = "$from/$next" ] || copy "$path" "$to"
  done
  if [ -d "$to" ] && [ "$to" != "$PGDATA" ]; then
    chown "$(stat -c %u:%g "$from")" "$to"
    chmod "$(stat -c %a "$from")" "$to"
  fi
  from=$from/$next to=$to/$next
done
for path in "$from"/* "$from"/.[!.]* "$from"/..?*; do
  case \${path##*/} in ${recreatedFiles}) ;; *) copy "$path" "$PGDATA" ;; esac
done`;

/** The first error is the cause, and later ones follow from it. */
export function causeIn(errors: string): string {
  const lines = errors.split('\n').filter((line) => line.trim() !== '');
  const line = lines.find((one) => /ERROR|FATAL|PANIC|error:|unrecognized|invalid value/.test(one));
  const cause = line ?? lines.at(-1) ?? 'no error message';
  return cause.replace(/^.*?(?:ERROR|FATAL|PANIC|LOG): +/, '').replace('/dev/shm/check/', '');
}

/** A minor release can add options to tables, which only the matching minor release of a later version knows. */
export const adviceFor = (cause: string): string =>
  cause.startsWith('unrecognized parameter')
    ? '. The new image may have been released before the old one: use its latest minor release'
    : '';
