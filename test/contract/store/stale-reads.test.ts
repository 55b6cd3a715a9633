/**
 * Tests three servers and etcd members under network faults. A read more than a second old must be marked stale, and
 * acknowledged writes must survive. `npm run reliability` has a longer version on separate hosts.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { wsAccept } from '../../../src/base/node/ws-socket.ts';
import { type Api, createApi } from '../../../src/server/http/app.ts';
import { identifier } from '../../../src/server/http/identify.ts';
import { type EtcdBbs, etcdBbs } from '../../../src/store/etcd/etcd-bbs.ts';
import { memberStatus } from '../../../src/store/etcd/member-client.ts';
import { createReplica } from '../../../src/store/follow-replica.ts';
import { freePorts } from '../../kit/ports.ts';
import { noTickets, testContext } from '../../kit/server-context.ts';
import { CountedReads } from '../../kit/store/counted-reads.ts';
import { startEtcd, type TestEtcd } from '../../kit/store/etcd.ts';
import { type TcpProxy, tcpProxy } from '../../kit/tcp-proxy.ts';
import { eventually } from '../../kit/wait.ts';

/** How long a fault lasts once detected, enough to catch a warning that is cleared too early. */
const faultMs = 3_000;
const names = ['one', 'two', 'three'];

interface Server {
  readonly name: string;
  readonly etcd: TestEtcd;
  /** The proxy in front of this member's peer port, which the other members dial. */
  readonly peers: TcpProxy;
  readonly bbs: EtcdBbs;
  readonly api: Api;
  readonly last: { warning: string };
}

const over = new AbortController();
const following: Promise<void>[] = [];
let servers: Server[] = [];

beforeAll(async () => {
  const ports = await freePorts(names.length);
  const proxies = await Promise.all(ports.map((port) => tcpProxy(port)));
  const urls = proxies.map(({ address }) => `http://${address}`);
  const cluster = names.map((name, at) => `${name}=${urls[at]}`).join(',');
  servers = await Promise.all(
    names.map(async (name, at) => {
      const flags = ['--name', name, '--listen-peer-urls', `http://127.0.0.1:${ports[at]}`];
      flags.push('--initial-advertise-peer-urls', urls[at] as string, '--initial-cluster', cluster);
      const etcd = await startEtcd(flags);
      return serverOn(name, etcd, proxies[at] as TcpProxy);
    }),
  );
});

afterAll(async () => {
  over.abort(new Error('the test is over'));
  await Promise.all(following);
  for (const { api, bbs, etcd, peers } of servers) {
    await api.close();
    bbs.close();
    await etcd.stop();
    await peers.close();
  }
});

function serverOn(name: string, etcd: TestEtcd, peers: TcpProxy): Server {
  const rng = seededRng(names.indexOf(name) + 1);
  const bbs = etcdBbs({ endpoints: etcd.endpoints, clock, log: silentLog, rng });
  const replica = createReplica({ bbs, clock, log: silentLog });
  following.push(replica.run(over.signal));
  const common = { replica, bbs, clusterId: 'test', server: name, clock, rng, log: silentLog };
  const api = createApi(
    testContext({
      ...common,
      version: '0.6.0-test',
      identify: identifier({ ...common, isOpen: true, tickets: noTickets, socketRoles: ['admin'] }),
      ready: () => (replica.staleReason === undefined ? 'loading the cluster state' : undefined),
      accept: wsAccept,
    }),
  );
  return { name, etcd, peers, bbs, api, last: { warning: '' } };
}

async function leader(): Promise<Server> {
  return await eventually(async () => {
    for (const server of servers) {
      const status = memberStatus({ clientUrl: `http://${server.etcd.endpoints[0]}`, clock });
      const { memberId, leaderId } = await status.read(over.signal).finally(() => status.close());
      if (memberId === leaderId) return server;
    }
    throw new Error('no member leads');
  });
}

interface Answer {
  readonly status: number;
  readonly warning: string;
  readonly count: number;
}

async function ask({ api }: Server, method: 'GET' | 'PATCH', lrp: string, payload?: object): Promise<Answer> {
  const answer = await api.app.inject({ method, url: `/v1/lrps/${lrp}`, ...(payload && { payload }) });
  const { desired } = answer.json<{ desired?: { annotation: string } }>();
  const warning = decodeURIComponent(String(answer.headers['skep-stale'] ?? ''));
  return { status: answer.statusCode, warning, count: Number(desired?.annotation) };
}

/** Increments the counter in this server's LRP, while reading all LRPs through the server. */
function use(server: Server, seen: CountedReads): Promise<void>[] {
  const write = async (count: number): Promise<boolean> =>
    (await ask(server, 'PATCH', server.name, { annotation: String(count) })).status === 200;
  const show = async (lrp: string): Promise<Answer | undefined> => {
    const answer = await ask(server, 'GET', lrp);
    server.last.warning = answer.status === 200 ? answer.warning : `status ${answer.status}`;
    return answer.status === 200 ? answer : undefined;
  };
  return [seen.count(server.name, write), seen.read(server.name, show)];
}

/** Checks that this server returns every acknowledged write. */
const keepsAll = (server: Server, seen: CountedReads): Promise<void[]> =>
  Promise.all(
    names.map((name) =>
      eventually(async () => {
        const { count } = await ask(server, 'GET', name);
        expect(count, `${server.name} shows ${name}`).toBeGreaterThanOrEqual(seen.last(name));
      }),
    ),
  );

/** Waits for the other servers to make progress, which leaves the isolated one stale. */
async function othersGoOn(cut: Server, seen: CountedReads): Promise<void> {
  await Promise.all(names.filter((name) => name !== cut.name).map((name) => seen.goesOn(name)));
  await clock.sleep(faultMs, over.signal);
}

const warns = (server: Server): Promise<void> =>
  eventually(() => expect(server.last.warning, `${server.name} gives no warning`).not.toBe(''));

const isWell = (): Promise<void> =>
  eventually(() => expect(servers.map(({ last }) => last.warning)).toEqual(['', '', '']));

test('stale reads are flagged and no writes are lost during network and store faults', async () => {
  for (const server of servers) {
    const payload = { guid: server.name, image: 'none/none:1', instances: 0, annotation: '0' };
    await eventually(async () => {
      const made = await server.api.app.inject({ method: 'POST', url: '/v1/lrps', payload });
      // A request that timed out may still have created the LRP.
      expect([200, 409], made.body).toContain(made.statusCode);
    });
  }
  const enough = new AbortController();
  const seen = new CountedReads(clock, enough.signal);
  const work = servers.flatMap((server) => use(server, seen));

  // Block only inbound peer traffic to the leader. It stays leader but receives no changes.
  const cut = await leader();
  cut.peers.hold(true);
  await othersGoOn(cut, seen);
  cut.peers.hold(false);
  await isWell();
  // Partition all members from each other.
  for (const { peers } of servers) peers.hold(true);
  await Promise.all(servers.map(warns));
  await clock.sleep(faultMs, over.signal);
  for (const { peers } of servers) peers.hold(false);
  await isWell();
  // Freeze one etcd process, then resume it.
  const [first] = servers as [Server];
  process.kill(first.etcd.pid, 'SIGSTOP');
  await warns(first);
  await othersGoOn(first, seen);
  process.kill(first.etcd.pid, 'SIGCONT');
  await isWell();

  enough.abort(new Error('enough was read and written'));
  await Promise.all(work);
  expect(seen.lies.slice(0, 10)).toEqual([]);
  await Promise.all(servers.map((server) => keepsAll(server, seen)));
});
