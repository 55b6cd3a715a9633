/** Diego's route and egress tests (see scripts/conformance), on two hosts. The hosts only start in the long run. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import { serviceSettingsSchema } from '../../../src/model/service.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { notLongRun } from '../../kit/long-run.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { webServer } from '../../kit/networking/web-lrps.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import type { Visits } from '../../kit/routes/clients.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = notLongRun ?? (await whyNoHosts());
let net: NetworkHosts;

const skep = (words: string) => net.insist(words.split(' '));

/** Responds with its port and index, after 8 s for /slow. Drops every connection on SIGTERM. */
const talk = `while read -r line; do case $line in *' /slow '*) touch /busy; sleep 8;; esac
  [ \${#line} -gt 1 ] || printf 'HTTP/1.1 204 OK\\r\\nX-Name: %s/%s\\r\\n\\r\\n' $0 $INSTANCE_INDEX; done`;

async function run(guid: string, more: Partial<DesiredLrpInput> = {}): Promise<void> {
  const serve = 'trap exit TERM; for port in 81 80; do nc -ll -p $port -e sh -c "$0" $port & done; wait';
  const action = { kind: 'run' as const, args: ['sh', '-c', serve, talk] };
  const body = { guid, ...webServer(80), action, expose: [{ port: 80 }, { port: 81 }], ...more };
  await net.api().call('desireLrp', { body }, { signal: AbortSignal.timeout(60_000) });
  await skep(`scale ${guid} ${more.instances ?? 1}`);
}

/** Sends `times` requests on separate connections and returns the distinct responses. */
async function visit(url: string, times = 1, flags = ''): Promise<string[]> {
  const curl = `curl -s -D - --noproxy '*' --connect-to ::${net.rig.addressOf('h1')}: ${flags} http://${url}`;
  const heads = await net.rig.must('client', `for _ in $(seq ${times}); do ${curl}; done`);
  return [...new Set(heads.match(/(?<=^x-name: )\S+|(?<=^HTTP\S+ )[45]\d\d/gim))].sort();
}

async function underLoad(hosts: readonly string[], work: () => Promise<unknown>): Promise<string[]> {
  const load = await net.start('client', 'visitors', net.rig.addressOf('h1'), ...hosts);
  try {
    await work();
  } finally {
    await load.stop();
  }
  return Object.keys(JSON.parse(await load.stop()) as Visits).sort();
}

test.each(['10.0.0.300', '10.0.0.1-10.0.0.9', 'a.test'])('[diego 331] rejects the destination %s', (one) => {
  const egress = [{ protocol: 'all', destinations: ['10.0.0.1', one] }];
  expect(serviceSettingsSchema.safeParse({ egress }).error?.issues[0]?.path).toEqual([
    'egress',
    0,
    'destinations',
    1,
  ]);
});

describe.skipIf(because(reason))('on two hosts', () => {
  beforeAll(async () => {
    net = await networkHosts({ servers: 1, count: 2 });
    await run('web');
  });
  afterAll(() => net?.remove());

  test('[diego 70, 88, 325, 326, 328] routes for several ports and hosts take effect before the command returns', async () => {
    await skep('route add web.test web --port 80 --https off');
    expect([await visit('web.test'), await visit('admin.test')]).toEqual([['80/0'], ['404']]);
    const met = await underLoad(['web.test'], async () => {
      for (const [host, port] of Object.entries({ 'more.test': 80, 'admin.test': 81, 'root.test': 81 })) {
        await skep(`route add ${host} web --port ${port} --https off`);
        expect(await visit(host)).toEqual([`${port}/0`]);
      }
      for (const host of ['admin.test', 'root.test']) {
        await skep(`route rm ${host} --yes`);
        expect(await visit(host)).toEqual(['404']);
      }
    });
    expect(met).toEqual(['80/0']);
  });

  test('[diego 116] no request fails while scaling between 3 and 1 four times', async () => {
    const met = await underLoad(['web.test'], async () => {
      for (const count of [3, 1, 3, 1, 3, 1, 3, 1, 3]) await skep(`scale web ${count}`);
    });
    expect(met.filter((name) => !/^80\/[012]$/.test(name))).toEqual([]);
    expect(met.length).toBeGreaterThan(1);
  });

  test('[diego 327] a cookie pins a client to one instance, and without it all instances respond', async () => {
    await skep('route add sticky.test web --port 80 --https off --sticky');
    await eventually('all answer', async () => expect(await visit('sticky.test', 30)).toHaveLength(3));
    const jar = (await net.rig.must('client', 'mktemp')).trim();
    expect(await visit('sticky.test', 30, `-b ${jar} -c ${jar}`)).toHaveLength(1);
    await net.rig.must('client', `rm ${jar}`);
  });

  test('[diego 114] only index 0 responds after scaling from 5 to 1', async () => {
    await skep('scale web 5');
    await skep('scale web 1');
    expect(await visit('web.test', 30)).toEqual(['80/0']);
  });

  test('[diego 115] an in-flight request completes when the LRP is scaled to 0', async () => {
    const slow = visit('web.test/slow');
    await eventually('it has arrived', () => skep('exec web/0 -- test -e /busy'));
    await skep('scale web 0 --yes');
    expect(await slow).toEqual(['80/0']);
  });

  test('[diego 236, 238] routes keep serving during a drain, even for a single instance', async () => {
    await skep('scale web 3');
    await skep('cell cordon h1');
    await run('solo');
    await skep('cell uncordon h1');
    await skep('route add solo.test solo --port 81 --https off');
    const met = await underLoad(['web.test', 'solo.test'], () => skep('cell drain h2 --yes'));
    expect(met.filter((name) => !name.startsWith('80/'))).toEqual(['81/0']);
    expect(await net.rig.must('h2', 'docker ps -q')).toBe('');
    expect(await visit('web.test', 60)).toEqual(['80/0', '80/1', '80/2']);
  });

  describe('egress rules', () => {
    let [outside, url] = ['', ''];
    let receiver: Awaited<ReturnType<NetworkHosts['start']>>;
    beforeAll(async () => {
      outside = net.rig.addressOf('client');
      url = `http://${outside}:8099/`;
      receiver = await net.start('client', 'receiver', outside, '8099');
    });
    afterAll(() => receiver.stop());
    const status = async (words: string) => (await net.skep(words.split(' '))).code;

    test('[diego 329, 331] limit an LRP to the given address, range or list', async () => {
      const rules = {
        none: 1,
        [`tcp:${outside}:8098`]: 1,
        [`tcp:${outside}:8099`]: 0,
        [`all:${outside.replace(/\d+$/, '0/24')}`]: 0,
        [`tcp:192.0.2.1,${outside}:80,8090-8100`]: 0,
      };
      for (const [at, [rule, code]] of Object.entries(rules).entries()) {
        await skep(`run limited-${at} ${testImage} --egress ${rule} -- sleep 1000`);
        expect(await status(`exec limited-${at}/0 -- wget -qO- ${url}`), rule).toBe(code);
      }
    });

    test('[diego 330] also apply to tasks', async () => {
      expect(await status(`task run --like limited-0 -- wget -qO- ${url}`)).toBe(1);
      expect(await status(`task run --like limited-2 -- wget -qO- ${url}`)).toBe(0);
    });

    test("apply to callbacks, which can only reach their own application's services", async () => {
      const web = 'http://web.default.skep.internal/';
      await skep(`task run open --like limited-2 --callback ${url}open -- true`);
      await skep(`task run closed --like limited-0 --callback ${url}closed -- true`);
      await skep(`task run friend ${testImage} --callback http://web/ -- true`);
      await skep(`task run stranger ${testImage} --app bank --callback ${web} -- true`);
      await eventually('two are delivered, and two are refused', async () => {
        const { rows } = await net
          .api()
          .call('listTasks', { query: {} }, { signal: AbortSignal.timeout(20_000) });
        const left = rows.filter((task) => task.completionCallbackUrl !== undefined);
        expect(left.map(({ guid, callbackError }) => `${guid} ${callbackError}`)).toEqual([
          expect.stringMatching(/^closed the container cannot connect/),
          expect.stringMatching(/^stranger the container cannot connect/),
        ]);
      });
      expect((await receiver.stop()).match(/^POST .*/gm)).toEqual(['POST /open']);
    });
  });
});
