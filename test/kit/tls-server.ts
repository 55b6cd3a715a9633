/**
 * A TLS server for tests, with an in-memory store, a real listener and dispatcher, and its own CAs. The virtual clock
 * starts at the current time, because OpenSSL uses the real one. `close` cleans everything up.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TlsMaterial, TlsSource } from '../../src/base/certificates.ts';
import { type Log, silentLog } from '../../src/base/log.ts';
import { proveUser } from '../../src/base/node/prove-user.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { systemRng } from '../../src/base/node/system-rng.ts';
import { wsAccept, wsDial } from '../../src/base/node/ws-socket.ts';
import { x509Maker } from '../../src/base/node/x509-maker.ts';
import { type Client, createClient } from '../../src/client/client.ts';
import { type CaSet, lifeMs } from '../../src/model/auth.ts';
import type { Role } from '../../src/model/identity.ts';
import type { CellId } from '../../src/model/ids.ts';
import { issueCertificate } from '../../src/server/auth/issue.ts';
import { recordPuts } from '../../src/server/auth/records.ts';
import { createDispatcher } from '../../src/server/dispatcher/dispatcher.ts';
import { type Api, createApi } from '../../src/server/http/app.ts';
import { identifier } from '../../src/server/http/identify.ts';
import { type Listening, listenApi } from '../../src/server/http/listen.ts';
import { localTickets } from '../../src/server/http/local-tickets.ts';
import type { ApiOptions } from '../../src/server/http/options.ts';
import { caSetKey } from '../../src/store/core/keys.ts';
import { createReplica } from '../../src/store/follow-replica.ts';
import type { Replica } from '../../src/store/replica.ts';
import { testVault } from './secrets/vault.ts';
import { testContext } from './server-context.ts';
import { type MemoryBbs, memoryBbs } from './store/memory/memory-bbs.ts';
import { type VirtualClock, virtualClock } from './virtual-clock.ts';

export interface Holder extends TlsSource {
  readonly serial: string;
}

export interface TlsServer {
  readonly clusterId: string;
  readonly authorities: CaSet;
  readonly bbs: MemoryBbs;
  readonly replica: Replica;
  readonly clock: VirtualClock;
  readonly listening: Listening;
  readonly socketPath: string;
  /** Issues a certificate from this cluster's CA. */
  holder(name: string, roles: readonly Role[], life?: number): Promise<Holder>;
  /** Returns a TLS client, which is anonymous without a holder. */
  client(holder?: TlsSource): Client;
  /** Returns a client for the local socket, with or without proof of identity. */
  local(isProved: boolean): Client;
  /** Replaces the server's certificate. */
  replace(material: TlsMaterial): void;
  close(): Promise<void>;
}

/** Creates new cluster and store CAs. */
export async function testCaSet(clusterId: string, now: number): Promise<CaSet> {
  const validity = { notBefore: now - 60_000, notAfter: now + lifeMs.authority };
  const cluster = await x509Maker.authority(`Skep cluster ${clusterId}`, validity);
  const store = await x509Maker.authority(`Skep store ${clusterId}`, validity);
  return { v: 1, clusterId, cluster, store, at: now };
}

export async function holderOf(
  authorities: CaSet,
  now: number,
  name: string,
  roles: readonly Role[],
  life: number = lifeMs.host,
) {
  const { key, request } = await x509Maker.request(name);
  const { certificate, record } = await issueCertificate(
    { clock: { ...systemClock, now: () => now } },
    x509Maker,
    authorities,
    {
      name: name as CellId,
      roles,
      addresses: ['127.0.0.1'],
      request,
      lifeMs: life,
      by: 'the test',
    },
  );
  const material = { ca: authorities.cluster.certificate, certificate, key };
  return { serial: record.serial, record, current: () => material };
}

export interface TlsServerOptions {
  /** The server's log. Silent by default. */
  readonly log?: Log | undefined;
  /** Components supplied by the test, such as a planner or the doctor. */
  readonly more?: Partial<ApiOptions> | undefined;
  /** Runs before the server starts listening. */
  readonly prepare?: ((api: Api) => void) | undefined;
}

export async function startTlsServer({
  log = silentLog,
  more = {},
  prepare = () => undefined,
}: TlsServerOptions = {}): Promise<TlsServer> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-tls-'));
  const abort = new AbortController();
  const clock = virtualClock(systemClock.now());
  const clusterId = 'skep-test';
  const authorities = await testCaSet(clusterId, clock.now());
  const bbs = memoryBbs({ clock });
  await bbs.commit([{ compare: [], puts: [{ key: caSetKey, value: JSON.stringify(authorities) }] }], {
    signal: abort.signal,
  });
  const replica = createReplica({ bbs, clock, log });
  const following = replica.run(abort.signal);
  const common = {
    replica,
    bbs,
    clusterId,
    server: 'host-a',
    clock,
    rng: systemRng,
    log,
    vault: testVault(),
  };
  const dispatcher = createDispatcher(common);
  const socketPath = join(folder, 'skep.sock');
  const folderOfProofs = `${socketPath}.proof`;
  const tickets = localTickets({
    folder: folderOfProofs,
    groupId: undefined,
    clock,
    rng: systemRng,
    log,
  });
  const api = createApi(
    testContext({
      ...common,
      dispatcher,
      tickets,
      certificates: x509Maker,
      identify: identifier({ ...common, isOpen: false, tickets, socketRoles: ['operator', 'console'] }),
      version: '0.0.0-test',
      ready: () => undefined,
      accept: wsAccept,
      ...more,
    }),
  );
  prepare(api);
  let own = (await holderOf(authorities, clock.now(), 'host-a', ['server', 'cell'])).current() as TlsMaterial;
  const listeners = new Set<() => void>();
  const source = {
    current: () => own,
    onChange(listener: () => void) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  const listening = await listenApi(api, {
    socketPath,
    socketGroup: 'no-such-group',
    host: '127.0.0.1',
    port: 0,
    log,
    tls: {
      source,
      replica,
      clock,
    },
  });
  await replica.waitFor(1, 5_000, abort.signal);
  const nobody = { current: () => ({ ca: authorities.cluster.certificate }) };
  const dialling = { dial: wsDial, clock: systemClock };

  return {
    clusterId,
    authorities,
    bbs,
    replica,
    clock,
    listening,
    socketPath,
    async holder(name, roles, life) {
      const made = await holderOf(authorities, clock.now(), name, roles, life);
      await bbs.commit(
        [
          {
            compare: [],
            puts: recordPuts(made.record),
          },
        ],
        { signal: abort.signal },
      );
      return made;
    },
    client: (holder = nobody) =>
      createClient({
        ...dialling,
        servers: [listening.address],
        tls: holder,
      }),
    local: (isProved) =>
      createClient({
        ...dialling,
        socketPath,
        ...(isProved ? { prove: proveUser } : {}),
      }),
    replace(material) {
      own = material;
      for (const listener of listeners) listener();
    },
    async close() {
      dispatcher.close();
      await listening.close();
      abort.abort(new Error('the test is over'));
      await following;
      rmSync(folder, {
        recursive: true,
        force: true,
      });
    },
  };
}
