/** The operations that a mirror needs on its primary server. */

import { withDeadline } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import type { MirrorHost } from '../ports.ts';
import { followerPrefix } from './core/command.ts';
import {
  untrustedSocketText,
  whyUnsafeSettings,
  whyUnsupportedServer,
  whyUnsupportedVersion,
} from './core/qualify.ts';
import {
  commitModeQuery,
  configQuery,
  contentsQuery,
  loadedSettingsQuery,
  observationQuery,
  type PostgresFacts,
  proofQuery,
  reloadQuery,
  type ServerObservation,
  serverQuery,
  versionQuery,
} from './core/queries.ts';
import { movedSocketText, waitingCommitsScript } from './core/scripts.ts';
import { PsqlSession } from './session.ts';

type Host = Pick<MirrorHost, 'runtime' | 'clock' | 'signal'>;

const listTimeoutMs = 10_000;
const checkpointTimeoutMs = 30 * 60_000;
/** A dump from `pg_dumpall --clean` drops the `postgres` database and then creates it again. */
const recreateMs = 5_000;

const isDatabaseMissing = (error: unknown): boolean => messageOf(error).startsWith('database "postgres"');

/** The configuration files on disk. Only valid ones have a hash. */
export interface ConfigStatus {
  readonly hash?: string;
  readonly error?: string;
}

export class NotListening extends SkepError {
  constructor() {
    super('Unavailable', 'it is not listening on the network yet');
  }
}

export class PostgresServer {
  readonly containerId: string;
  readonly #host: Host;
  readonly #session: PsqlSession;
  /** Connects only if the first session cannot see the server's own `synchronous_commit`. */
  readonly #physical: PsqlSession;

  constructor(host: Host, containerId: string) {
    this.containerId = containerId;
    this.#host = host;
    this.#session = new PsqlSession(host, containerId);
    this.#physical = new PsqlSession(host, containerId, 'physical');
  }

  /** Returns the facts about a server that can be mirrored, or the reason why it cannot. */
  async check(): Promise<PostgresFacts | string> {
    try {
      return await this.#inNewSession(inspect).catch(async (error: unknown) => {
        if (!isDatabaseMissing(error)) throw error;
        await this.#host.clock.sleep(recreateMs, this.#host.signal);
        return await this.#inNewSession(inspect);
      });
    } catch (error) {
      const message = messageOf(error);
      if (message === movedSocketText) return message;
      if (/password|authentication|pg_hba\.conf/.test(message)) return untrustedSocketText;
      if (/^role .* (does not exist|is not permitted)/.test(message))
        return 'POSTGRES_USER does not name a superuser';
      if (isDatabaseMissing(error)) return 'its "postgres" database is missing or refuses connections';
      throw error;
    }
  }

  async observe(): Promise<ServerObservation> {
    const observation = await observe(this.#session, this.#physical);
    // PostgreSQL gives other sessions five seconds to leave. The next one connects once the lock is released.
    if (observation.isDatabaseLocked) this.#session.close();
    return observation;
  }

  async checkConfig(): Promise<ConfigStatus> {
    const result = await this.#session.query(configQuery);
    if ('failure' in result) return { error: result.failure };
    return result.error === null ? { hash: result.hash } : { error: result.error };
  }

  /** A session that was idle during the last good reload has missed it, so this opens a new one. */
  async loadedSettings(): Promise<Record<string, string>> {
    return (await this.#inNewSession((session) => session.query(loadedSettingsQuery))).settings;
  }

  async reload(): Promise<void> {
    await this.#session.query(reloadQuery);
  }

  /** Reloads the configuration with SIGHUP, which needs no database session. */
  async signalReload(): Promise<void> {
    await this.#host.runtime.kill(this.containerId, 'SIGHUP', { signal: this.#host.signal });
  }

  /** Whether any commit is waiting for the follower. Needs no database session. */
  hasWaitingCommits(): Promise<boolean> {
    const { runtime, clock } = this.#host;
    const late = () => new SkepError('Timeout', "timed out listing PostgreSQL's processes");
    return withDeadline(clock, listTimeoutMs, this.#host.signal, late, async (signal) => {
      const command = { args: ['sh', '-c', waitingCommitsScript], tty: false, stdin: false, signal };
      let isFound = false;
      for await (const { stream, data } of (await runtime.exec(this.containerId, command)).output)
        isFound ||= stream === 'stdout' && Buffer.from(data).includes('/cmdline');
      return isFound;
    });
  }

  /** Returns a log position after which every commit waits for the follower. */
  prove(follower: string): Promise<number> {
    // A new session inherits the postmaster's settings, which shows that the checkpointer has been signalled.
    return this.#inNewSession(async (session) => {
      const { standbyNames } = await session.query(observationQuery);
      if (standbyNames !== followerPrefix + follower)
        throw new SkepError('Unavailable', 'PostgreSQL has not reloaded its configuration');

      return (await session.query(proofQuery, checkpointTimeoutMs)).lsn;
    });
  }

  close(): void {
    this.#physical.close();
    this.#session.close();
  }

  #inNewSession<T>(work: (session: PsqlSession, physical: PsqlSession) => Promise<T>): Promise<T> {
    const other = new PostgresServer(this.#host, this.containerId);
    return work(other.#session, other.#physical).finally(() => other.close());
  }
}

async function observe(session: PsqlSession, physical: PsqlSession): Promise<ServerObservation> {
  const observation = await session.query(observationQuery);
  if (!observation.isListening) {
    // This is usually the entrypoint's temporary server, whose scripts may need the database to themselves.
    session.close();
    throw new NotListening();
  }

  if (
    !observation.isCommitModeHidden ||
    ['on', 'remote_apply'].includes(await physical.query(commitModeQuery))
  )
    return observation;
  return { ...observation, unsafeSettings: [...observation.unsafeSettings, 'synchronous_commit'] };
}

async function inspect(session: PsqlSession, physical: PsqlSession): Promise<PostgresFacts | string> {
  const reason =
    whyUnsupportedVersion(await session.query(versionQuery)) ??
    whyUnsafeSettings((await observe(session, physical)).unsafeSettings);
  if (reason !== undefined) return reason;

  const server = await session.query(serverQuery);
  const databases = [];
  for (const name of server.hexNames) databases.push(await session.query(contentsQuery(name)));

  const facts = {
    ...server,
    extensions: [...new Set(databases.flatMap(({ extensions }) => extensions))],
    hasUnloggedTables: databases.some(({ hasUnloggedTables }) => hasUnloggedTables),
  };
  return whyUnsupportedServer(facts) ?? facts;
}
