/**
 * Manages this host's server role. The server starts with the agent or on promotion by the leader, and stops when the
 * cluster removes it. The cell keeps running throughout. The role is persisted in the data directory (serving-file.ts).
 */

import { accessSync, constants, statfsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { ServeRequest, ServerRole } from '../agent/server-role.ts';
import { untilAborted } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { keepAsOldData } from '../store/etcd/data-directory.ts';
import { type CellNotice, cellNotice } from './cell-notice.ts';
import { persist } from './cluster-records.ts';
import type { AgentContext } from './context.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { trialLeftMs, whyNoServer } from './core/server-role.ts';
import { joinAsServer } from './joining.ts';
import { deleteOldServerState, findOldServerState } from './old-server-state.ts';
import { PkiDirectory } from './pki-files.ts';
import { isDemoted } from './removal.ts';
import { defaultEtcd } from './script-path.ts';
import { otherServers, readServers, readServing, writeServers, writeServing } from './serving-file.ts';

/** How long to cache the capability checks, which every two-second heartbeat needs. */
const capabilityKeptMs = 30_000;

/** The server on this host: its API, its etcd, and its brain. */
export interface RunningServer {
  /** Rejects when the server cannot continue; never resolves. */
  readonly failed: Promise<never>;
  /** Resolves once the server is a voter and its API is up. */
  readonly ready: Promise<void>;
  /** Resolves with the reason when the cluster has removed this server. */
  readonly removed: Promise<string>;
  /** Resigns leadership, closes the API and stops etcd, in that order. */
  stop(): Promise<void>;
}

/** Whether this host is a server, and how that changes. */
export interface HostRole extends ServerRole {
  /** Rejects when the server cannot continue; the agent then ends, too. Never resolves. */
  readonly failed: Promise<never>;
  /** Whether the server runs now. */
  readonly isRunning: boolean;
  /** Resigns leadership, closes the API and stops etcd. */
  stop(): Promise<void>;
}

/** Loads and starts the server. Loading it lazily halves the footprint of a non-server agent. */
export type StartServer = (context: AgentContext, signal: AbortSignal) => Promise<RunningServer>;

export function hostRole(context: AgentContext, startServer: StartServer, signal: AbortSignal): HostRole {
  const role = new Role(context, startServer, signal);
  if (context.config.server) role.begin();
  else void role.notice.open();
  return role;
}

interface RoleFacts {
  readonly is: boolean;
  /** Why the host cannot be a server. */
  readonly reason: string | undefined;
  readonly oldState: string | undefined;
  readonly at: number;
}

class Role implements HostRole {
  readonly #context: AgentContext;
  readonly #startServer: StartServer;
  readonly #signal: AbortSignal;
  readonly failed: Promise<never>;
  /** Responds on the API socket while this host is not a server. */
  readonly notice: CellNotice;
  #fail: (error: unknown) => void = () => undefined;
  #server: RunningServer | undefined;
  /** True as soon as startup begins, even while the server code is loading. */
  #isBegun = false;
  #ending: AbortController | undefined;
  /** The background task that supervises or stops the server. */
  #watching: Promise<void> = Promise.resolve();
  #isOrdered = false;
  #facts: RoleFacts | undefined;

  constructor(context: AgentContext, startServer: StartServer, signal: AbortSignal) {
    this.#context = context;
    this.#startServer = startServer;
    this.#signal = signal;
    this.notice = cellNotice(context);
    this.failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    // Avoid an unhandled rejection. Callers that await it still see the error.
    this.failed.catch(() => undefined);
  }

  get isRunning(): boolean {
    return this.#isBegun;
  }

  capability(): ReturnType<ServerRole['capability']> {
    const { config, clock } = this.#context;
    const is = this.isRunning || this.#isOrdered;
    if (this.#facts?.is !== is || clock.now() - this.#facts.at >= capabilityKeptMs) {
      const [oldState] = findOldServerState(config.dataDir, is);
      this.#facts = { is, reason: whatIsMissing(config), oldState, at: clock.now() };
    }

    const { reason, oldState } = this.#facts;
    return { can: reason === undefined, is, ...(reason && { reason }), ...(oldState && { oldState }) };
  }

  async deleteOldState(): Promise<void> {
    const { config, log } = this.#context;
    const paths = await deleteOldServerState(config.dataDir, this.isRunning || this.#isOrdered);
    this.#facts = undefined;
    log.info('server.old_state_deleted', { count: paths.length });
  }

  async serve({ token, servers, by }: ServeRequest): Promise<void> {
    if (this.isRunning || this.#isOrdered) return;
    const reason = whatIsMissing(this.#context.config);
    if (reason !== undefined)
      throw new SkepError('InvalidStateTransition', `this host cannot be a server: ${reason}`);
    this.#isOrdered = true;
    try {
      await this.#becomeServer(token, servers, by);
    } finally {
      this.#isOrdered = false;
    }
  }

  async #becomeServer(token: string | undefined, servers: readonly string[], by: string): Promise<void> {
    const { config, certificates, clock, log } = this.#context;
    await this.#watching;
    if (certificates !== undefined) {
      if (token === undefined)
        throw new SkepError(
          'InvalidRequest',
          'this host uses TLS, but the request to promote it to a server has no join token',
        );
      await certificates.requestInTurn(async () => {
        const host = await joinAsServer(this.#context, certificates.host, { token, servers }, this.#signal);
        certificates.replace(host);
      });
    }
    const aside = keepAsOldData(join(config.dataDir, 'etcd'), clock.now());
    if (aside !== undefined) log.info('server.old_data_laid_aside', { aside });
    // The cluster may have upgraded etcd since this host was last a server. Loaded late, like all server code.
    await (await import('./etcd-program.ts')).forgetEtcdProgram(config.dataDir);
    writeServers(config.dataDir, servers);
    writeServing(config.dataDir, {
      v: 1,
      serves: true,
      isTrial: true,
      reason: `requested by ${by}`,
      at: clock.now(),
    });
    this.begin();
  }

  begin(): void {
    const { config: settings } = this.#context;
    const learnt = otherServers(settings);
    const serving = readServing(settings.dataDir);
    const joins = settings.join.length > 0 || serving !== undefined;
    const servers = joins ? [...new Set([...learnt, ...settings.join])] : [];
    const config = { ...settings, server: true, join: servers };
    const ending = new AbortController();
    this.#isBegun = true;
    this.#ending = ending;
    this.#watching = this.#run(config, ending, serving?.isTrial === true ? serving.at : undefined);
  }

  async #run(config: AgentConfig, ending: AbortController, trialSince: number | undefined): Promise<void> {
    try {
      await this.notice.close();
      if (ending.signal.aborted) return;
      const until = AbortSignal.any([this.#signal, ending.signal]);
      this.#server = await this.#startServer({ ...this.#context, config }, until);
    } catch (error) {
      return this.#fail(error);
    }
    await this.#watch(this.#server, ending, trialSince);
  }

  /** @param trialSince when the promotion was requested, or undefined once it has completed */
  async #watch(
    handle: RunningServer,
    ending: AbortController,
    trialSince: number | undefined,
  ): Promise<void> {
    try {
      if (trialSince !== undefined) await this.#untilTried(handle, trialSince);
      const reason = await Promise.race([handle.removed, handle.failed, untilAborted(ending.signal)]);
      await this.#standDown(handle, ending, reason);
    } catch (error) {
      if (this.#signal.aborted) return;
      if (trialSince !== undefined && readServing(this.#context.config.dataDir)?.isTrial === true)
        return await this.#standDown(handle, ending, messageOf(error));
      this.#fail(error);
    }
  }

  /** Waits for the promotion to complete, and throws if it fails. */
  async #untilTried(handle: RunningServer, since: number): Promise<void> {
    const { clock, log } = this.#context;
    const leftMs = trialLeftMs(since, clock.now());
    const over = new AbortController();
    const late = clock.sleep(leftMs, AbortSignal.any([this.#signal, over.signal])).then(() => {
      throw new SkepError('Timeout', `promotion to server timed out after ${Math.round(leftMs / 1_000)} s`);
    });
    late.catch(() => undefined);
    const removed = handle.removed.then((reason) => {
      throw new SkepError('Cancelled', reason);
    });
    removed.catch(() => undefined);
    try {
      await Promise.race([handle.ready, handle.failed, removed, late]);
    } finally {
      over.abort();
    }
    await this.#note({ serves: true, reason: 'promoted to server' });
    log.info('server.became_one', {});
  }

  /** Demotes this host to a plain cell. If it runs no cell, the agent exits. */
  async #standDown(handle: RunningServer, ending: AbortController, reason: string): Promise<void> {
    const { config, certificates, clock, log } = this.#context;
    const forgetKeys = async (): Promise<void> => {
      for (const file of ['secrets-key.json', 'alerts.json'] as const)
        new PkiDirectory(config.dataDir).forget(file);
    };
    // Do this first, so a crash cannot leave the keys on a non-server host.
    await persist(this.#context, this.#signal, forgetKeys);
    const isServerOnly = !config.cell.enabled;
    if (isServerOnly && !(await isDemoted(this.#context, this.#signal))) throw noServerHere(config, reason);
    log.warn('server.stands_down', { reason });
    // Even a server-only host needs this file, or it could create a new cluster at its next start.
    await this.#note({ serves: isServerOnly, reason });
    ending.abort(new SkepError('Cancelled', `this host is no longer a server: ${reason}`));
    await handle.stop();
    // The server may have written the file again while it stopped.
    await forgetKeys();
    const aside = keepAsOldData(join(config.dataDir, 'etcd'), clock.now());
    this.#server = undefined;
    if (isServerOnly) {
      // The leader gives this order only to hosts that have a cell.
      await deleteOldServerState(config.dataDir, false);
      throw noServerHere(config, reason);
    }
    certificates?.forgetStore();
    this.#isBegun = false;
    this.#ending = undefined;
    await this.notice.open();
    log.info('server.stood_down', { aside });
  }

  /** Retries while the disk is full, because the next start depends on this file. */
  #note(serving: { readonly serves: boolean; readonly reason: string }): Promise<void> {
    const { config, clock } = this.#context;
    return persist(this.#context, this.#signal, async () =>
      writeServing(config.dataDir, { v: 1, ...serving, at: clock.now() }),
    );
  }

  async stop(): Promise<void> {
    this.#ending?.abort(new SkepError('Cancelled', 'the agent is shutting down'));
    await this.#watching;
    await this.#server?.stop();
    await this.notice.close();
  }
}

function noServerHere({ name, dataDir }: AgentConfig, reason: string): SkepError {
  return new SkepError('InvalidConfig', reason, {
    field: 'server',
    hint: `this host runs no containers, so the agent has no remaining role. To rejoin, run 'skep cert revoke ${name}' on a server, rename ${dataDir}, and start the agent with a new join token`,
  });
}

const whatIsMissing = (config: AgentConfig): string | undefined =>
  whyNoServer(
    { ...config, etcdBinary: config.etcdBinary ?? defaultEtcd() },
    {
      isInstalled,
      servers: () => readServers(config.dataDir),
      freeBytes() {
        const { bavail, bsize } = statfsSync(config.dataDir);
        return bavail * bsize;
      },
    },
  );

function isInstalled(binary: string): boolean {
  const places = binary.includes('/')
    ? [binary]
    : (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, binary));
  return places.some((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
