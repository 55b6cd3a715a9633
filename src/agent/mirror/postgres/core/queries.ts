/** The queries that Skep runs on a primary. Each returns one line of JSON. */
import { z } from 'zod';
import { followerPrefix, mirrorConfigFile } from './command.ts';

export const configFiles = ['postgresql.conf', 'postgresql.auto.conf', 'pg_hba.conf', 'pg_ident.conf'];
export const databasesMax = 200;

const query = <T>(sql: string, schema: z.ZodType<T>) => ({
  sql: `select to_jsonb(result) from (${sql}) result;`,
  schema,
});
export type SqlQuery<T> = ReturnType<typeof query<T>>;

const names = z.array(z.string());

export const observationQuery = query(
  `select pg_postmaster_start_time()::text as "startedAt",
    current_setting('listen_addresses') <> '' as "isListening",
    current_setting('synchronous_standby_names') as "standbyNames",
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
        'lagBytes', pg_current_wal_flush_lsn() - replay_lsn)
      from pg_stat_replication
      where starts_with(application_name, '${followerPrefix}') and client_port = -1 and replay_lsn is not null
      order by backend_start desc
    ) as streams,
    md5(concat(${configFiles.map((file) => `md5(pg_read_binary_file('${file}', 0, 1048576, true))`).join(', ')}))
      as "configHash"`,
  z.object({
    startedAt: z.string(),
    isListening: z.boolean(),
    standbyNames: z.string(),
    unsafeSettings: names,
    streams: z.array(
      z.object({
        id: z.string(),
        isStreaming: z.boolean(),
        isSynchronous: z.boolean(),
        replayed: z.number(),
        unflushedBytes: z.number(),
        lagBytes: z.number(),
      }),
    ),
    configHash: z.string(),
  }),
);
export type ServerObservation = z.infer<typeof observationQuery.schema>;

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
        'max_locks_per_transaction', 'track_commit_timestamp', 'wal_level', 'wal_log_hints') order by name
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
