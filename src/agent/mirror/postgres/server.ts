/** The operations that a mirror needs on its primary server. */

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
  contentsQuery,
  observationQuery,
  type PostgresFacts,
  proofQuery,
  reloadQuery,
  type ServerObservation,
  serverQuery,
  versionQuery,
} from './core/queries.ts';
import { PsqlSession } from './session.ts';

type Host = Pick<MirrorHost, 'runtime' | 'clock' | 'signal'>;

const checkpointTimeoutMs = 30 * 60_000;

export class PostgresServer {
  readonly containerId: string;
  readonly #host: Host;
  readonly #session: PsqlSession;

  constructor(host: Host, containerId: string) {
    this.containerId = containerId;
    this.#host = host;
    this.#session = new PsqlSession(host, containerId);
  }

  /** Returns the facts about a server that can be mirrored, or the reason why it cannot. */
  async check(): Promise<PostgresFacts | string> {
    try {
      return await this.#inNewSession(inspect);
    } catch (error) {
      const message = messageOf(error);
      if (/password|authentication|pg_hba\.conf/.test(message)) return untrustedSocketText;
      if (/^role .* (does not exist|is not permitted)/.test(message))
        return 'POSTGRES_USER does not name a superuser';
      if (message.startsWith('database "postgres"'))
        return 'its "postgres" database is missing or refuses connections';
      throw error;
    }
  }

  observe(): Promise<ServerObservation> {
    return observe(this.#session);
  }

  async reload(): Promise<void> {
    await this.#session.query(reloadQuery);
  }

  /** Works without a session. */
  async signalReload(): Promise<void> {
    await this.#host.runtime.kill(this.containerId, 'SIGHUP', { signal: this.#host.signal });
  }

  /** Returns a log position after which every commit waits for the follower. */
  prove(follower: string): Promise<number> {
    // A new session inherits the postmaster's settings, which shows that the checkpointer has been signalled.
    return this.#inNewSession(async (session) => {
      const { standbyNames } = await observe(session);
      if (standbyNames !== followerPrefix + follower)
        throw new SkepError('Unavailable', 'PostgreSQL has not reloaded its configuration');

      return (await session.query(proofQuery, checkpointTimeoutMs)).lsn;
    });
  }

  close(): void {
    this.#session.close();
  }

  #inNewSession<T>(work: (session: PsqlSession) => Promise<T>): Promise<T> {
    const session = new PsqlSession(this.#host, this.containerId);
    return work(session).finally(() => session.close());
  }
}

async function observe(session: PsqlSession): Promise<ServerObservation> {
  const observation = await session.query(observationQuery);
  if (observation.isListening) return observation;

  // This is the entrypoint's temporary server, whose scripts may need the database to themselves.
  session.close();
  throw new SkepError('Unavailable', 'it is not listening on the network yet');
}

async function inspect(session: PsqlSession): Promise<PostgresFacts | string> {
  const reason =
    whyUnsupportedVersion(await session.query(versionQuery)) ??
    whyUnsafeSettings((await observe(session)).unsafeSettings);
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
