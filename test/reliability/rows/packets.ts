/** Scenario 71: real containers on a host with a small MTU. One forges frames while the agent is stopped. */
import { arp, datagram, frameListeners, type Station, sendFrames } from '../../kit/networking/frames.ts';
import { webServer } from '../../kit/networking/web-lrps.ts';
import { startAgent, stopAgent } from '../hosts/cluster.ts';
import { addressOf, must } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';
import { desire } from './services.ts';

const host = 'h4';
const size = 9_000_000;

interface Guest extends Station {
  readonly id: string;
  /** A command prefix for running in the container's network with full privileges. */
  readonly inside: string;
}

async function guestsOf(guid: string): Promise<Guest[]> {
  const format =
    '{{.Id}} {{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}} {{.MacAddress}}{{end}}';
  const said = await must(
    host,
    `docker inspect -f '${format}' $(docker ps -q --filter label=skep.guid=${guid})`,
  );
  return said
    .trim()
    .split('\n')
    .map((line) => line.split(' '))
    .map(([id = '', pid, ip = '', mac = '']) => ({ id, ip, mac, inside: `nsenter --net --target ${pid}` }));
}

async function downloads(row: Row, guests: readonly Guest[]): Promise<void> {
  for (const { id } of guests)
    await must(host, `docker exec ${id} sh -c 'head -c ${size} /dev/zero >/www/large'`);
  const missing = async (what: string, where: string, command: string): Promise<void> =>
    row.count(`bytes missing: ${what}`, size - Number(await must(where, `timeout 20 ${command} | wc -c`)), 0);
  await must('client', `mkdir -p /tmp/www; head -c ${size} /dev/zero >/tmp/www/large`);
  await must('client', 'timeout 120 busybox httpd -f -p 8071 -h /tmp/www >/dev/null 2>&1 &');
  // Large segments would pass a veth whatever its MTU.
  await must('client', 'ip link set eth0 gso_max_segs 1');
  await must(host, 'ip link set eth0 mtu 1400');
  try {
    await missing('the host from a container', host, `curl -s http://${addressOf(host)}:8071/large`);
    for (const at of [host, 'h5'])
      await missing(`a client through ${at}`, 'client', `curl -s http://${addressOf(at)}:8071/large`);
    const outside = `http://${addressOf('client')}:8071/large`;
    await missing('a container from outside', host, `docker exec ${guests[0]?.id} wget -qO- ${outside}`);
  } finally {
    await must(host, 'ip link set eth0 mtu 1500');
    await must('client', 'ip link set eth0 gso_max_segs 65535');
  }
}

async function forgeries(row: Row, forger: Guest, victim: Guest): Promise<void> {
  const frames = [
    datagram('as a host', { ...forger, ip: addressOf('h1') }, victim),
    datagram('as a service', { ...forger, ip: '198.19.1.1' }, victim),
    datagram('with another MAC', { ...forger, mac: '02:00:00:00:00:99' }, victim),
    arp('as the gateway', forger.mac, { ...forger, ip: victim.ip.replace(/\d+$/, '1') }, victim.ip),
    datagram('honest', forger, victim),
  ];
  const heard = async (last: string): Promise<string[]> => {
    await row.took(`"${last}" arrives`, Date.now(), 20_000, () => must(host, `grep ${last} /tmp/heard`));
    return (await must(host, 'cat /tmp/heard')).trim().split('\n');
  };
  await must(host, `${victim.inside} timeout 60 perl -e '${frameListeners.frames}' >/tmp/heard 2>&1 &`);
  await heard('ready');
  await must(host, `${forger.inside} ${sendFrames(frames)}`);
  const forged = (await heard('honest')).filter((name) => name !== 'ready' && name !== 'honest');
  row.count('forged frames that arrived', forged.length, 0);
}

export const packets: RowDefinition = {
  id: 71,
  name: 'packets',
  fault: 'A host has an MTU of 1400, and a container spoofs addresses while the agent is stopped',
  outcome: 'Transfers complete, and no spoofed frame is delivered',
  hasLoad: false,
  async play(row) {
    const placement = { constraints: [`node.hostname == ${host}`] };
    const service = { publish: [{ hostPort: 8071, containerPort: 80 }] };
    const guests = await guestsOf(
      await desire(row, 'web', { instances: 2, ...webServer(80), placement, service }, 2),
    );
    const [forger, victim] = guests as [Guest, Guest];
    for (const at of [host, 'h5'])
      await row.took(`${at} answers`, Date.now(), 30_000, () =>
        must('client', `curl -fsm 3 ${addressOf(at)}:8071`),
      );
    await downloads(row, guests);
    const back = row.lose(host);
    await stopAgent(host);
    await forgeries(row, forger, victim);
    await startAgent(host);
    await row.lab.cluster.whole();
    back();
  },
};
