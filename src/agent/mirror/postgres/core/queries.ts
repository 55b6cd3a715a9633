/** The queries that Skep runs on a primary. Each returns one line of JSON. */
import { z } from 'zod';
import { walMarkSchema } from '../../../../model/volume-mirror.ts';
import { followerPrefix, mirrorConfigFile } from './command.ts';

export const configFiles = [
  'postgresql.conf',
  'postgresql.auto.conf',
  'pg_hba.conf',
  'pg_ident.conf',
  'pg_hosts.conf',
];
export const databasesMax = 200;

const query = <T>(sql: string, schema: z.ZodType<T>) => ({
  sql: `select to_jsonb(result) from (${sql}) result;`,
  schema,
});
export type SqlQuery<T> = ReturnType<typeof query<T>>;

const names = z.array(z.string());

/** Returns `{ failure }` after an error, instead of ending the session. */
const fallible = <T>({ sql, schema }: SqlQuery<T>): SqlQuery<T | { failure: string }> => ({
  sql: `\\set ON_ERROR_STOP off\n${sql}
    \\if :ERROR
      select jsonb_build_object('failure', :'LAST_ERROR_MESSAGE'::text);
    \\endif
    \\set ON_ERROR_STOP on`,
  schema: z.union([z.object({ failure: z.string() }), schema]),
});

/** A setting from any other source applies only to some sessions, and hides the server's value from them. */
const serverSources = "('default', 'environment variable', 'configuration file', 'command line')";

/**
 * Replaying a WAL switch moves a follower to the end of the segment, possibly before the primary has flushed the padding.
 * That follower is not ahead of the primary, so count only what it has received.
 */
const followerPosition = `case (pg_walfile_name_offset(replay_lsn)).file_offset
  when 0 then least(replay_lsn, flush_lsn) else replay_lsn end`;

/** `pg_stat_file` fails for a role that is not a superuser, which would otherwise see no followers. */
export const observationQuery = query(
  `select pg_postmaster_start_time()::text as "startedAt", pg_stat_file('.', true),
    current_setting('listen_addresses') <> '' as "isListening",
    current_setting('synchronous_standby_names') as "standbyNames",
    pg_size_bytes(current_setting('wal_keep_size', true)) / 1048576 as "keepMb",
    pg_size_bytes(current_setting('max_slot_wal_keep_size', true)) / 1048576 as "slotMb",
    case when not pg_is_in_recovery() then pg_current_wal_flush_lsn() - '0/0' end as flushed,
    exists(select from pg_stat_activity where wait_event = 'SyncRep') as "hasWaitingCommits",
    case when exists(
      select from pg_stat_activity where state = 'active' and query ~* '(drop|alter|create)\\s+database'
    ) then exists(
      select from pg_locks join pg_database d on d.oid = objid where classid = 'pg_database'::regclass
        and datname = current_database() and mode in ('ShareLock', 'AccessExclusiveLock')
    ) else false end as "isDatabaseLocked",
    (
      select source not in ${serverSources} from pg_settings where name = 'synchronous_commit'
    ) as "isCommitModeHidden",
    array(
      select name from pg_settings where case name
        when 'fsync' then setting <> 'on'
        when 'synchronous_commit' then setting not in ('on', 'remote_apply')
        when 'synchronous_standby_names' then source <> 'default' and sourcefile is distinct from '${mirrorConfigFile}'
      end
      union select 'synchronous_commit' from pg_db_role_setting, unnest(setconfig) setting
        where setting ~* '^synchronous_commit=(?!(on|true|yes|1|remote_apply)$)'
    ) as "unsafeSettings",
    array(
      select jsonb_build_object(
        'id', substr(application_name, ${followerPrefix.length + 1}), 'isStreaming', state = 'streaming',
        'isSynchronous', sync_state = 'sync', 'replayed', replay_lsn - '0/0',
        'unflushedBytes', pg_current_wal_flush_lsn() - coalesce(flush_lsn, replay_lsn),
        'lagBytes', pg_current_wal_flush_lsn() - ${followerPosition},
        'file', pg_walfile_name(replay_lsn), 'offset', (pg_walfile_name_offset(replay_lsn)).file_offset)
      from pg_stat_replication
      where starts_with(application_name, '${followerPrefix}') and client_port = -1 and replay_lsn is not null
      order by backend_start desc
    ) as streams`,
  z.object({
    startedAt: z.string(),
    isListening: z.boolean(),
    standbyNames: z.string(),
    keepMb: z.number().nullable(),
    slotMb: z.number().nullable(),
    flushed: z.number().nullable(),
    hasWaitingCommits: z.boolean(),
    /** A statement such as DROP DATABASE is waiting for this session to leave. */
    isDatabaseLocked: z.boolean(),
    isCommitModeHidden: z.boolean(),
    unsafeSettings: names,
    streams: z.array(
      z.object({
        id: z.string(),
        isStreaming: z.boolean(),
        isSynchronous: z.boolean(),
        replayed: z.number(),
        unflushedBytes: z.number(),
        lagBytes: z.number(),
        ...walMarkSchema.pick({ file: true, offset: true }).shape,
      }),
    ),
  }),
);
export type ServerObservation = z.infer<typeof observationQuery.schema>;

/** For a physical replication connection, which has no role or database settings and cannot run SQL. */
export const commitModeQuery: SqlQuery<string> = {
  sql: `SHOW synchronous_commit \\gset\n\\echo '"':synchronous_commit'"'`,
  schema: z.string(),
};

/**
 * Locates the first error in the configuration files. A valid setting that needs a restart is listed as an error too,
 * and reading the list sets its `pending_restart`, so the CASE keeps pg_settings from being read first.
 */
export const configErrorSql = `
  select concat(error, ' in ' || sourcefile || ', line ' || sourceline) from pg_file_settings entry
    where error !~ 'without restarting' and case when entry.name is null then true else lower(entry.name) not in (
      select lower(name) from pg_settings where pending_restart
    ) end
  union all select concat('invalid rule in ', current_setting('hba_file'), ', line ', line_number)
    from pg_hba_file_rules where type is null
  limit 1`;

/** Errors are hidden while Skep's file stands in for the user's, which it does only if that has one. */
export const substituteSql = `
  select 'they have an error' from pg_file_settings where sourcefile = '${mirrorConfigFile}'
    and name not in ('synchronous_standby_names', 'wal_keep_size', 'max_slot_wal_keep_size')
  limit 1`;

export const configQuery = fallible(
  query(
    `select (${configErrorSql}) as error,
      md5(concat(${configFiles.map((file) => `md5(pg_read_binary_file('${file}', 0, 1048576, true))`).join(', ')})) as hash`,
    z.object({ error: z.string().nullable(), hash: z.string() }),
  ),
);

/** The settings that the server loaded from the user's files. Those that this session cannot see are read again. */
export const loadedSettingsQuery = query(
  `select coalesce(jsonb_object_agg(name, value order by seqno), '{}') as settings from (
      select name, reset_val as value, 0 as seqno from pg_settings where source = 'configuration file'
      union all select entry.name, entry.setting, seqno
        from pg_file_settings entry left join pg_settings known on lower(known.name) = lower(entry.name)
        where error is null and coalesce(source not in ${serverSources}, entry.name like '%.%')
    ) loaded
    where value is not null and name <> 'synchronous_standby_names'`,
  z.object({ settings: z.record(z.string(), z.string()) }),
);

export const reloadQuery = query('select pg_reload_conf()', z.object({}));

const position = query("select pg_current_wal_flush_lsn() - '0/0' as lsn", z.object({ lsn: z.number() }));
/** Commits wait only once the checkpointer has read the setting, and the first checkpoint may overtake the reload. */
export const proofQuery = { ...position, sql: `checkpoint; checkpoint; ${position.sql}` };

/** Works on any version, and without privileges. */
export const versionQuery = query(
  `select current_setting('server_version_num')::int / 10000 as major,
    current_setting('is_superuser') = 'on' as "isSuperuser", pg_is_in_recovery() as "isReplica"`,
  z.object({ major: z.number(), isSuperuser: z.boolean(), isReplica: z.boolean() }),
);
export type ServerVersion = z.infer<typeof versionQuery.schema>;

export const serverQuery = query(
  `select (select system_identifier::text from pg_control_system()) as "systemId", session_user as superuser,
    current_setting('data_directory') as directory, current_setting('config_file') as "configFile",
    current_setting('port')::int as port,
    array(
      select name || '=' || setting from pg_settings where name in ('max_prepared_transactions',
        'max_locks_per_transaction', 'track_commit_timestamp', 'wal_level', 'wal_log_hints')
        or name in ('min_wal_size', 'max_wal_size')
          and boot_val::bigint * 1048576 < 2 * pg_size_bytes(current_setting('wal_segment_size'))
      order by name
    ) as settings,
    array(
      select name from pg_settings where case
        when name = 'max_wal_senders' then setting::int < 4
        when name = 'max_replication_slots' then setting::int < 1
        when name in ('wal_keep_size', 'max_slot_wal_keep_size')
          then source = 'command line' or sourcefile like '%/postgresql.auto.conf'
        when name = 'unix_socket_permissions' then setting <> '0777'
        when name in ('archive_mode', 'full_page_writes', 'restore_command', 'primary_slot_name',
          'promote_trigger_file', 'recovery_min_apply_delay', 'recovery_end_command')
          or starts_with(name, 'recovery_target') then setting <> boot_val
      end
    ) as "unsupportedSettings",
    array(
      select sourcefile from pg_file_settings where sourcefile is not null
      union select setting from pg_settings where setting <> '' and (name in ('hba_file', 'ident_file')
        or name like 'ssl%file' and current_setting('ssl') = 'on')
    ) as "neededFiles",
    (
      select coalesce(bool_and(auth_method = 'trust') and bool_or('replication' = any(database)), false)
      from pg_hba_file_rules where type = 'local'
    ) as "trustsSocket",
    exists(select from pg_replication_slots where not temporary) or exists(select from pg_subscription)
      or exists(select from pg_stat_replication where client_port <> -1 and replay_lsn is not null) as "hasReplication",
    (select count(*) > 2 from pg_tablespace) as "hasTablespaces",
    array(
      select encode(namesend(datname), 'hex') from pg_database where datallowconn and datconnlimit <> -2
      limit ${databasesMax + 1}
    ) as "hexNames"`,
  z.object({
    systemId: z.string(),
    superuser: z.string(),
    directory: z.string(),
    configFile: z.string(),
    port: z.number(),
    settings: names,
    unsupportedSettings: names,
    neededFiles: names,
    trustsSocket: z.boolean(),
    hasReplication: z.boolean(),
    hasTablespaces: z.boolean(),
    hexNames: z.array(z.string().regex(/^[0-9a-f]+$/)),
  }),
);

const contents = query(
  `select array(select extname from pg_extension) as extensions,
    exists(select from pg_class where relpersistence = 'u') as "hasUnloggedTables"`,
  z.object({ extensions: names, hasUnloggedTables: z.boolean() }),
);

/** The name is percent-encoded in full, so psql cannot mistake it for options. */
export const contentsQuery = (hexName: string): typeof contents => ({
  ...contents,
  sql: `\\connect -reuse-previous=on 'postgresql:///${hexName.replaceAll(/../g, '%$&')}'\n${contents.sql}`,
});

export type PostgresFacts = z.infer<typeof serverQuery.schema> & z.infer<typeof contents.schema>;
