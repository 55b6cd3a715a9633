/**
 * Tests routes on three hosts from an external client. test/contract/routes/proxy.test.ts covers the individual
 * features.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { webServer } from '../../kit/networking/web-lrps.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import type { Visits } from '../../kit/routes/clients.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = await whyNoHosts();
const hostTest = test.skipIf(because(reason));
let net: NetworkHosts;

const skep = (words: string) => net.insist(words.split(' '));
const update = (guid: string, version: string, healthyFor = '0s') =>
  skep(`update ${guid} -e VERSION=${version} --healthy-for ${healthyFor} --watch-for 0s --stop-first --yes`);

/** A server that uses keep-alive, is almost always mid-request, and drops all connections when stopped. */
const talk = `while read -r line; do [ \${#line} -gt 1 ] || { sleep 0.05; printf 'HTTP/1.1 204 OK\\r\\nX-Name: %s\\r\\n\\r\\n' $VERSION; }; done`;

async function run(guid: string, more: Partial<DesiredLrpInput>): Promise<void> {
  const body: DesiredLrpInput = {
    guid,
    ...webServer(80),
    env: [{ name: 'VERSION', value: 'one' }],
    action: { kind: 'run', args: ['sh', '-c', 'trap exit TERM; nc -ll -p 80 -e sh -c "$0" & wait', talk] },
    ...more,
  };
  await net.api().call('desireLrp', { body }, { signal: AbortSignal.timeout(20_000) });
}

const answers = (host: string) =>
  eventually(`${host} answers`, () =>
    net.rig.must('client', `curl -fsS --noproxy '*' -H 'Host: ${host}' ${net.rig.addressOf('h1')}`),
  );

/** Runs `work` under load and returns the distinct results that the clients saw. */
async function underLoad(hosts: readonly string[], work: () => Promise<void>): Promise<string[]> {
  for (const host of hosts) await answers(host);
  const load = await net.start('client', 'visitors', net.rig.addressOf('h1'), ...hosts);
  try {
    await work();
  } finally {
    await load.stop();
  }
  return Object.keys(JSON.parse(await load.stop()) as Visits).sort();
}

beforeAll(async () => {
  if (reason !== undefined) return;
  net = await networkHosts({ servers: 1 });
  await run('web', { instances: 2, expose: [{ port: 80 }] });
});
afterAll(() => net?.remove());

hostTest('status and doctor name the program that has port 80', async () => {
  await skep('route add shop.test web --https off');
  await answers('shop.test');
  expect((await net.skep(['doctor'])).stdout).toMatch(/network\.haproxy .*\d\.\d+\.\d/);
  // Let another program take the port first, as can happen after a reboot.
  await net.rig.must(
    'h1',
    `kill -STOP $(cat /run/agent.pid); kill $(pidof haproxy)
    until busybox httpd -p 80; do sleep 0.1; done; kill -CONT $(cat /run/agent.pid)`,
  );
  for (const command of ['status', 'doctor']) {
    await eventually(`${command} tells`, async () => {
      const { stdout } = await net.skep([command]);
      expect(stdout.replace(/\s+/g, ' ')).toContain('port 80, because it is in use by busybox');
    });
  }
  await net.rig.must('h1', `kill $(ss -Hltnp sport = 80 | sed 's/.*pid=//; s/,.*//')`);
  await answers('shop.test');
});

hostTest(
  '[diego 88, 116] no request fails while an LRP scales and is updated, and HAProxy reloads',
  async () => {
    await skep('route add sticky.test web --https off --sticky');
    const met = await underLoad(['shop.test', 'sticky.test'], async () => {
      await skep('scale web 4');
      await skep('route add more.test web --https off');
      await answers('more.test');
      await skep('scale web 2');
      await update('web', 'two');
    });
    expect(met).toEqual(['one', 'two']);
  },
);

hostTest('requests wait while the only instance stops before the new one starts', async () => {
  // A second instance would need the same port on the same host.
  await run('solo', { fixedPorts: [{ hostPort: 8080, containerPort: 80 }], placement: { sticky: true } });
  await skep('route add solo.test solo --https off');
  const met = await underLoad(['solo.test'], async () => {
    // HAProxy retries a held request every half second, so each version must run for longer than that.
    await update('solo', 'two', '2s');
    await update('solo', 'three', '2s');
    await answers('solo.test');
  });
  expect(met.filter((name) => name !== 'one')).toEqual(['three', 'two']);
});

hostTest('a route on the port of an outgoing connection fails alone, and says why', async () => {
  const toStore = await net.rig.must('h1', "ss -Htn state established dport = 7401 | awk '{ print $3 }'");
  const port = /:(\d+)$/m.exec(toStore)?.[1];
  expect(await net.skep(['route', 'add', `:${port}`, 'web'])).toMatchObject({
    code: 9,
    stderr: expect.stringContaining(`port ${port}, because it is in use by an outgoing connection`),
  });
  await skep('route set shop.test --allow-from 10.09.9.9');
  const visit = `curl -s -o /dev/null -w '%{http_code}' --noproxy '*' -H 'Host: shop.test' ${net.rig.addressOf('h1')}`;
  expect(await net.rig.must('client', visit)).toBe('403');
  await skep(`route rm :${port} --yes`);
});
