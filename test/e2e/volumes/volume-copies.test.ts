/** Tests volume moves, standby copies and failover with a ledger workload, on three hosts with their own engines. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = await whyNoHosts();
let net: NetworkHosts;

beforeAll(async () => {
  if (reason === undefined) net = await networkHosts({ servers: 1 });
});
afterAll(() => net?.remove());

const skep = (words: string, ...more: string[]) => net.insist([...words.split(' '), ...more]);
const attempt = (words: string) => net.skep(words.split(' '));
const volume = (name = 'data'): Promise<VolumeView> =>
  net
    .api()
    .call('getVolume', { params: { domain: 'default', name } }, { signal: AbortSignal.timeout(30_000) });

/** Appends each number and the container's name to `wal`, then to `data`. Resumes after the last number on restart. */
const ledger = `trap exit TERM; n=$(cat /data/rows 2>/dev/null | wc -l); head -n $n /wal/rows >/wal/new; mv /wal/new /wal/rows
while :; do n=$((n+1)); echo $n $HOSTNAME >>/wal/rows; echo $n $HOSTNAME >>/data/rows; sleep 0.1; done`;

/** Returns the rows of a data set, and asserts that there are no gaps. */
async function rowsOn(host: string, set: string): Promise<string[]> {
  const rows = (await net.rig.must(host, `cat /var/lib/skep/volumes/${set}/data/rows`)).trim().split('\n');
  expect(rows.map((row) => Number.parseInt(row, 10))).toEqual(rows.map((_, place) => place + 1));
  return rows;
}

/** Waits until the volume is on `host` and the ledger has grown beyond `before`. */
const goesOn = (host: string, before: readonly string[]) =>
  eventually(`the ledger continues at ${host}`, async () => {
    const { home, data } = await volume();
    expect(home).toBe(host);
    const rows = await rowsOn(host, data);
    expect(rows.length).toBeGreaterThan(before.length);
    expect(rows.slice(0, before.length)).toEqual(before);
  });

const copyOf = async (name: string) =>
  (await volume(name)).sets.find(({ kind }) => kind === 'standby')?.id ?? '';

test.skipIf(because(reason))(
  'a move loses no rows, and a takeover loses only the period it reports',
  async () => {
    await skep('volume create data --host h1');
    await skep(`run db ${testImage} -v data:/data -v wal:/wal -- sh -c`, ledger);
    const first = await volume();

    const moved = await attempt('volume move data h2');
    expect(moved).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/from h1 to h2\. Downtime was [\d.]+ s/),
    });
    expect(moved.stderr).toContain('skep volume rm data@1 wal@1');
    await goesOn('h2', await rowsOn('h1', first.data));

    const notDirect = (host: string) =>
      net.rig.must(host, 'grep volume.not_direct /var/log/agent.log || true');
    expect(await notDirect('h1')).toBe('');

    await net.rig.must('h3', 'iptables -I INPUT -p tcp --dport 7404 -j DROP');
    // The second and third refreshes start from an older copy.
    await skep('volume standby data --host h3 --pause-limit 2m --now');
    expect(await notDirect('h2')).toContain('port 7404 did not respond');
    await net.rig.must('h3', 'iptables -D INPUT -p tcp --dport 7404 -j DROP');
    await skep('volume standby data --now');
    const before = await rowsOn('h2', (await volume()).data);
    await skep('volume standby data --now');
    const copied = await rowsOn('h3', await copyOf('data'));
    expect(copied.slice(0, before.length)).toEqual(before);
    expect([0, 1]).toContain((await rowsOn('h3', await copyOf('wal'))).length - copied.length);
    expect((await attempt('volume takeover data --yes')).stderr).toContain('is not marked as lost');

    const second = await volume();
    await goesOn('h2', copied);
    await net.rig.must('h2', 'sync -f /var/lib/skep/volumes');
    await net.rig.run(['kill', 'h2']);
    await eventually('the journal offers the takeover', async () =>
      expect(await skep('events data')).toContain('skep volume takeover data'),
    );
    for (const question of ['why db', 'status'])
      expect((await attempt(question)).stdout).toContain('skep volume takeover');
    const unanswered = await attempt('volume takeover data');
    expect(unanswered.stderr).toMatch(
      /The standby copy of data on h3 is .* old.*will be missing.*may still be running and writing/s,
    );
    expect((await volume()).home).toBe('h2');
    await skep('volume takeover data --yes');
    await goesOn('h3', copied);

    await net.rig.run(['start', 'h2']);
    await net.settled();
    await eventually('the journal tells of the old data', async () =>
      expect(await skep('events data')).toContain('h2 is back online. Old copy data@2'),
    );
    expect(await skep('volume show data')).toMatch(/data@2 .*old copy on h2/);
    const kept = await rowsOn('h2', second.data);
    expect(kept.length).toBeGreaterThan(copied.length);
    await eventually('h2 runs nothing', async () =>
      expect(await net.rig.must('h2', 'docker ps -q --filter label=skep.guid=db')).toBe(''),
    );
    await goesOn('h3', copied);
  },
  900_000,
);
