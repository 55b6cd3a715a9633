/** The shell scripts that run PostgreSQL's own tools. They need only a POSIX shell, and take users' text as variables. */
import type { WalPosition } from '../../../../api/mirror/protocol.ts';
import type { MirroredDatabase } from '../../../../model/volume-mirror.ts';
import { followerPrefix, socketDirectory } from './command.ts';
import { configErrorSql, configFiles, substituteSql } from './queries.ts';

const sessionOptions = [
  'search_path=pg_catalog',
  'statement_timeout=0',
  'log_statement=none',
  'log_duration=off',
  'log_min_duration_statement=-1',
].map((setting) => `-c ${setting}`);

export const movedSocketText = `unix_socket_directories must include ${socketDirectory}`;

/** Takes the value of libpq's `replication` parameter. Line 5 of postmaster.pid is the first socket directory. */
export const sessionScript = `
replication=$1
user=\${POSTGRES_USER:-postgres}
[ -z "$POSTGRES_USER_FILE" ] || read -r user <"$POSTGRES_USER_FILE" || true
set -- ${socketDirectory}/.s.PGSQL.*[0-9]
if [ ! -S "$1" ]; then
  pid=$PGDATA/postmaster.pid
  if grep -qs ^ready "$pid" && ! sed -n 5p "$pid" | grep -q /run/postgresql; then echo '${movedSocketText}'
  else echo 'there is no server socket in ${socketDirectory}'
  fi >&2
  exit 1
fi
unset PGHOSTADDR PGSERVICE
export PGAPPNAME=skep PGOPTIONS='${sessionOptions.join(' ')}' LC_ALL=C
exec psql -XqAtw -v ON_ERROR_STOP=1 -h ${socketDirectory} -p "\${1##*.}" -U "$user" -d "dbname=postgres replication=$replication"`;

/** A session that waits for a follower says so in its process title, which is readable without a connection. */
export const waitingCommitsScript = "grep -ls ' waiting for [0-9A-F]*/[0-9A-F]' /proc/[0-9]*/cmdline";

export const cloneScript = `
pg_basebackup --no-password --pgdata "$PGDATA" --wal-method stream --checkpoint fast --progress
pg_verifybackup --quiet "$PGDATA"
rm "$PGDATA/backup_manifest"`;

/** A power cut can leave an empty postmaster.pid, which would block every start. */
export const followScript = `
rm -f "$PGDATA/postmaster.pid"
touch "$PGDATA/standby.signal" /dev/shm/empty.conf
echo 'local all all reject' >/dev/shm/hba.conf
exec postgres "$@"`;

/** The primary drops a follower that has been silent for this long. */
export const followerTimeoutMs = 4_000;

/**
 * A follower reads none of the user's configuration but postgresql.auto.conf, which these options override. It
 * therefore needs neither the service's secrets nor its files.
 * @param follower undefined for a server that must not connect to the primary
 */
export function followerOptions({ settings }: MirroredDatabase, follower: string | undefined): string[] {
  const source = `application_name=${followerPrefix}${follower} options='-c wal_sender_timeout=${followerTimeoutMs}'`;
  const fixed = `config_file=/dev/shm/empty.conf ident_file=/dev/shm/empty.conf hba_file=/dev/shm/hba.conf
    unix_socket_directories=/dev/shm port=5432 listen_addresses= ssl=off hot_standby=off fsync=on
    synchronous_standby_names= shared_preload_libraries= max_worker_processes=0 autovacuum=off archive_mode=off
    shared_buffers=64MB huge_pages=off restart_after_crash=off logging_collector=off log_destination=stderr
    log_line_prefix= lc_messages=C wal_keep_size=64MB wal_receiver_timeout=5s wal_receiver_status_interval=1s
    wal_retrieve_retry_interval=500ms wal_receiver_create_temp_slot=on`.split(/\s+/);

  return [...settings, ...fixed, `primary_conninfo=${follower ? source : ''}`].flatMap((one) => ['-c', one]);
}

/**
 * The log does not carry configuration files, so a failover would otherwise undo ALTER SYSTEM. Files with errors are
 * not copied, because the server could not start with them, and each is read and checked in one statement.
 * A replication connection works even if the pool is full.
 */
export const copyConfigScript = `
cd "$PGDATA"
umask 077
export PGOPTIONS='-c search_path=pg_catalog'
for file in ${configFiles.join(' ')}; do
  [ -f $file ] || continue
  text=$(psql -XAtw -d 'dbname=postgres replication=database' -c "select concat(
    encode(pg_read_binary_file('$file'), 'base64'), '!' || coalesce((${configErrorSql}), (${substituteSql})))")
  case $text in *!*) echo "$text" | sed -n 's/^[^!]*!//p' >&2 && exit 1 ;; esac
  [ "$text" != "$(base64 $file)" ] || continue
  echo "$text" | base64 -d >config.tmp
  sync config.tmp
  mv config.tmp $file
  sync .
done`;

/** Prints the newest timeline history, whose last line says where the promotion happened. */
export const promoteScript = `
cd "$PGDATA"
until pg_isready -q -h /dev/shm; do
  pg_ctl promote --no-wait >/dev/null 2>&1 || true
  sleep 0.1
done
[ ! -e standby.signal ]
rm -f promote config.tmp
for history in pg_wal/*.history; do :; done
tail -n 1 "$history"`;

export const shutdownScript = '[ -e "$PGDATA/postmaster.pid" ] || LC_ALL=C pg_controldata';

function positionOf(timeline: string | undefined, lsn: string | undefined): WalPosition {
  if (timeline === undefined || lsn === undefined) return null;

  const [high = '', low = ''] = lsn.split('/');
  return { timeline: Number(timeline), lsn: Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16) };
}

export function forkIn(history: string): WalPosition {
  const [, timeline, lsn] = /^(\d+)\s+(\w+\/\w+)/.exec(history) ?? [];
  return positionOf(timeline, lsn);
}

/** The last checkpoint of a primary that shut down cleanly. */
export function shutdownIn(controlData: string): WalPosition {
  if (!/^Database cluster state: +shut down$/m.test(controlData)) return null;

  const timeline = /^Latest checkpoint's TimeLineID: +(\d+)/m.exec(controlData)?.[1];
  return positionOf(timeline, /^Latest checkpoint location: +(\S+)/m.exec(controlData)?.[1]);
}

export const percentIn = (lines: readonly string[]): number =>
  Number(lines.flatMap((line) => / kB \((\d+)%\)/.exec(line)?.[1] ?? []).at(-1) ?? 0);

/** The primary has refused a follower because of its position or its timeline. */
export const isAheadIn = (failure: string | undefined): boolean =>
  /is ahead of the WAL flush position|of the primary is behind recovery timeline/.test(failure ?? '');

export const failureIn = (lines: readonly string[]): string | undefined =>
  lines.flatMap((line) => /(?:^FATAL|^PANIC|: error): +(.*)/.exec(line)?.[1] ?? []).at(-1);
