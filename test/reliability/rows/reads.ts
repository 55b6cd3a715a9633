/** Scenario 30: what servers report as current while they are partitioned. */

import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import { tlsOf } from '../../../src/cli/session/contexts.ts';
import { createClient } from '../../../src/client/client.ts';
import { CountedReads, type Shown } from '../../kit/store/counted-reads.ts';
import { servers } from '../hosts/cluster.ts';
import { addressOf, must, rig } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const faultMs = 6_000;
const minReads = 1_000;
const maxRounds = 4;

interface Fault {
  readonly name: string;
  /** A follower with inbound traffic blocked can still catch up from the leader, and vote. */
  readonly sparesFollowers?: boolean;
  begin(host: string): Promise<unknown>;
  end(host: string): Promise<unknown>;
}

/** Cells reach every server all the time, so no container is lost. */
const peerPort = (name: string, ...chains: readonly string[]): Fault => {
  const rule = (change: '-A' | '-D') => async (host: string) => {
    for (const chain of chains)
      await rig('net', host, 'iptables', change, chain, '-p', 'tcp', '--dport', '7402', '-j', 'DROP');
  };
  return { name, begin: rule('-A'), end: rule('-D') };
};
const signalEtcd = (name: string) => (host: string) => must(host, `kill -s ${name} $(pidof etcd)`);

const faults: readonly Fault[] = [
  { ...peerPort('nobody reaches its store', 'INPUT'), sparesFollowers: true },
  peerPort('its store reaches nobody', 'OUTPUT'),
  peerPort('both', 'INPUT', 'OUTPUT'),
  { name: 'its store stands still', begin: signalEtcd('STOP'), end: signalEtcd('CONT') },
];

/** Increments a counter through one server, and reads all counters from it. */
function use(row: Row, server: string, seen: CountedReads): Promise<void>[] {
  let warning = '';
  const reader = createClient({
    servers: [`${addressOf(server)}:7400`],
    tls: tlsOf(row.lab.cluster.context),
    dial: wsDial,
    clock: systemClock,
    onStale: (reason) => {
      warning = reason;
    },
  });
  const writer = row.lab.cluster.client(server);
  const guid = `${row.prefix}-${server}`;
  const write = async (count: number): Promise<boolean> => {
    const update = { params: { guid }, body: { annotation: String(count) } };
    return await writer.call('updateLrp', update, call()).then(
      () => true,
      () => false,
    );
  };
  const show = async (name: string): Promise<Shown | undefined> => {
    warning = '';
    const told = await reader.call('getLrp', { params: { guid: name } }, call()).catch(() => undefined);
    return told && { count: Number(told.desired.annotation), warning };
  };
  return [seen.count(guid, write), seen.read(server, show)];
}

/** Returns the faults during which a healthy server counted the isolated one as a voter. */
async function injectFaults(row: Row): Promise<string[]> {
  const counted: string[] = [];
  for (const { name, sparesFollowers = false, begin, end } of faults) {
    for (const isLeader of [true, false]) {
      const leader = await row.leader();
      const host = isLeader ? leader : (row.others(leader).find((other) => isServer(other)) ?? '');
      row.say(`${host} (${isLeader ? 'leader' : 'follower'}): ${name}`);
      await begin(host);
      try {
        await row.wait(faultMs);
        const health = await healthOf(row, host);
        const keepsUp = sparesFollowers && !isLeader;
        if (!keepsUp && health !== 'unknown') counted.push(`${host}, ${name}: ${health}`);
      } finally {
        await end(host);
      }
      await row.lab.cluster.whole();
    }
  }
  return counted;
}

export const oldReads: RowDefinition = {
  id: 30,
  name: 'stale-reads',
  fault: "A server's etcd hangs or is partly or fully isolated",
  outcome: 'Responses more than a second old are marked as stale',
  headline: /a second old/,
  async play(row) {
    for (const server of servers) await row.asks(server, 0);
    const over = new AbortController();
    const seen = new CountedReads(systemClock, over.signal);
    const counted: string[] = [];
    const work = servers.flatMap((server) => use(row, server, seen));
    try {
      // A slow machine needs more rounds to collect enough reads.
      for (let round = 0; round < maxRounds && seen.reads < minReads; round++)
        counted.push(...(await injectFaults(row)));
    } finally {
      over.abort(new Error('the row is over'));
      await Promise.all(work);
    }
    for (const lie of seen.lies.slice(0, 5)) row.say(lie);
    row.count('reads shown as current', seen.reads, minReads, true);
    row.count(`of ${seen.reads} reads, more than a second old`, seen.lies.length, 0);
    row.holds('a server that is cut off counts as no voter', counted.length === 0, counted.join('; '));
  },
};

/** Returns the host's health as reported by another server. */
async function healthOf(row: Row, host: string): Promise<string | undefined> {
  const other = servers.find((server) => server !== host) ?? '';
  const { servers: told } = await row.lab.cluster.status(other, 5_000);
  return told.find(({ server }) => server === host)?.health;
}

const isServer = (host: string): boolean => (servers as readonly string[]).includes(host);
