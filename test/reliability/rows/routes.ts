/** Scenarios 37 to 39, and 68: clients request a route at the public address. The three servers are the edge hosts. */
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import type { LoadReport } from '../../kit/networking/connection-load.ts';
import type { Running } from '../../kit/networking/spots.ts';
import { webServer } from '../../kit/networking/web-lrps.ts';
import { eventually } from '../../kit/wait.ts';
import { hosts, servers } from '../hosts/cluster.ts';
import { addressOf, must, spots } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';
import { desire, drain, everydaySteps, playSteps, shown, update } from './services.ts';

const address = addressOf('h1').replace(/\d+$/, '150');
const name = 'shop.test';

/** Waits until one host holds the address and `standby` others can take over. Returns the holder. */
const holder = (row: Row, standby = servers.length - 1): Promise<string> =>
  eventually('one host holds the address', async () => {
    const [view] = (await row.lab.cluster.client('h1').call('listAddresses', {}, call())).rows;
    if (view?.problems.length !== 0 || view.standby.length !== standby) throw new Error(JSON.stringify(view));
    return view.holders[0]?.host ?? '';
  });

async function withVisitors(
  row: Row,
  lrp: Pick<DesiredLrpInput, 'placement'> & { readonly instances: number },
  play: (web: ProcessGuid, visitors: Running<LoadReport>) => Promise<void>,
): Promise<void> {
  const web = await desire(row, 'shop', { ...lrp, ...webServer(80), expose: [{ port: 80 }] }, lrp.instances);
  let visitors: Running<LoadReport> | undefined;
  try {
    await must('h1', `skep route add ${name} ${web} --port 80 --https off && skep address add ${address}`);
    await holder(row);
    // HAProxy lets a request wait for 30 s.
    visitors = await spots.load('client', `http://${address}/`, { everyMs: 20, patienceMs: 35_000, name });
    await row.wait(2_000);
    await play(web, visitors);
  } finally {
    await visitors?.stop();
    const undo = `skep address rm -y ${address}; skep route rm -y ${name}; skep route edge --servers -y`;
    await spots.at('h1', undo);
  }
}

async function leaveEdge(row: Row): Promise<void> {
  const client = row.lab.cluster.client('h1');
  const old = await holder(row);
  await client.call('setEdge', { body: { hosts: servers.filter((host) => host !== old) } }, call());
  const next = await holder(row, servers.length - 2);
  await eventually(`HAProxy has ended on ${old}`, () => must(old, 'test -z "$(ss -Hltn sport = :80)"'));
  await client.call('setEdge', { body: { hosts: null } }, call());
  row.holds('the address moves, and does not jump back', next !== old && next === (await holder(row)));
}

/** These hosts have no systemd. On SIGUSR2, the master re-executes itself with new workers. */
async function reloadProxies(row: Row): Promise<void> {
  for (const host of servers)
    await must(host, 'kill -s USR2 $(pgrep --oldest --full /var/lib/skep/proxy/master[.]sock)');
  await row.wait(3_000);
}

export const routesMove: RowDefinition = {
  id: 37,
  name: 'routes',
  fault:
    "A web service is scaled and updated while agents, Docker, HAProxy and the leader restart and the floating IP's host is drained",
  outcome: 'No request to the floating IP fails',
  headline: /requests, failed/,
  hasLoad: false,
  play: (row) =>
    withVisitors(row, { instances: 2 }, (web, visitors) => {
      const steps = {
        ...everydaySteps(row, web),
        'drain of the host with the address': async () => {
          const old = await holder(row);
          await drain(row, web, old);
          row.holds('the address has left the drained host', old !== (await holder(row)));
        },
        'the host with the address stops being an edge host': () => leaveEdge(row),
        'reload of every HAProxy': () => reloadProxies(row),
      };
      return playSteps(row, steps, async () => [await visitors.stop()]);
    }),
};

export const edgeHostLost: RowDefinition = {
  id: 38,
  name: 'edge-host-lost',
  fault: "The floating IP's host loses power",
  outcome: 'Another edge host takes over the address',
  headline: /without an answer/,
  hasLoad: false,
  play: (row) =>
    withVisitors(row, { instances: hosts.length }, async (_web, visitors) => {
      const old = await holder(row);
      const start = await row.cutPower(old);
      const cutAt = Date.now();
      await row.wait(10_000);
      await start();
      await row.lab.cluster.whole();
      row.holds('the address does not jump back', old !== (await holder(row)));
      const { asked, failed, longestSilenceMs } = await visitors.stop();
      row.say(`${asked} requests; ${shown(failed)}`);
      row.time('the longest time without an answer', longestSilenceMs, 1_000);
      row.count('failed requests that began after the loss', failed.filter(({ at }) => at > cutAt).length, 0);
    }),
};

export const clientsWait: RowDefinition = {
  id: 39,
  name: 'stop-first',
  fault: 'Ten stop-first updates of the only instance behind a route',
  outcome: 'Requests are queued, and none fails',
  headline: /requests, failed/,
  hasLoad: false,
  play: (row) =>
    withVisitors(row, { instances: 1, placement: { sticky: true } }, (web, visitors) => {
      const tenUpdates = async (): Promise<void> => {
        for (let turn = 1; turn <= 10; turn++) await update(row, web, `${turn}`, 1_000);
        const deeds = row.lab.engines.events.filter(({ guid }) => guid === web).map(({ action }) => action);
        row.holds(
          'each instance ended before the next one started',
          /^start( die start){10}$/.test(deeds.join(' ')),
          deeds.join(' '),
        );
      };
      return playSteps(row, { 'ten updates': tenUpdates }, async () => [await visitors.stop()]);
    }),
};

export const loginMoves: RowDefinition = {
  id: 68,
  name: 'login-service',
  fault: 'A forward auth service is updated and drained, HAProxy reloads, and then the service stops',
  outcome: 'No request gets through while it is stopped',
  headline: /requests, failed/,
  hasLoad: false,
  play: (row) =>
    withVisitors(row, { instances: 1 }, async (_web, visitors) => {
      // As a login service, a plain web server allows everyone at `/` and denies everyone at a missing path.
      const login = await desire(row, 'login', { instances: 1, ...webServer(81), expose: [{ port: 81 }] }, 1);
      const askAt = (path: string) => must('h1', `skep route set ${name} --forward-auth ${login}${path}`);
      const answers = async (what: string, status: string): Promise<void> => {
        const said = await must(
          'h1',
          `curl -s --noproxy '*' -w ' %{http_code}' -H 'Host: ${name}' http://${address}/`,
        );
        row.holds(what, said.trim().endsWith(status), said);
      };
      const steps = {
        'the route gets its login': async () => void (await askAt('/')),
        'update of the login service': () => update(row, login, 'blue', 1_000),
        'reload of every HAProxy': () => reloadProxies(row),
        'drain of a host of the login service': () => drain(row, login, 'h5'),
      };
      await playSteps(row, steps, async () => [await visitors.stop()]);
      await askAt('/missing');
      await answers('the client gets the refusal of the login service', '404');
      await askAt('/');
      await row.scales(login, 0);
      await row.untilRunning(login, 0, 60_000);
      await answers('nobody gets in while the login service is stopped', '503');
    }),
};
