/** Root empties a standby copy on real hosts, just before the volume's host is cut off. */
import { expect, onTestFinished } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

longTest(
  'an emptied standby copy is not activated automatically, and its files are found in the old copy',
  async () => {
    const hosts = await networkHosts({ servers: 3 });
    onTestFinished(() => hosts.remove());
    const { rig } = hosts;
    const skep = (line: string) => hosts.insist(line.split(' '));
    const warningsOf = async (line: string) => (await hosts.skep(line.split(' '))).stderr;
    const volume = async () => JSON.parse(await skep('volume show data -o json')) as VolumeView;

    await skep('volume add data --host h3');
    await skep(`run db ${testImage} -v data:/data --stop-grace 0s -- sleep 3600`);
    await eventually('the files are written', () => skep('exec db -- touch /data/a /data/b'));
    await skep('volume failover data 30m --yes');
    await eventually('it is protected', async () => expect((await volume()).failsOverTo).toBeDefined());

    // The partition comes first, so that no sync can repair the copy.
    const { folder = expect.unreachable(), data } = await volume();
    for (const other of ['h1', 'h2']) await rig.run(['partition', 'h3', other]);
    await eventually('h3 is down', async () => expect((await volume()).homeState).toBe('away'));
    const copy = standbyCopyOf(await volume()) ?? expect.unreachable();
    await rig.must(copy.cellId, `cd ${folder.replace(data, copy.id)} && rm a b`);

    await eventually('the damage blocks the failover', async () =>
      expect((await volume()).failover?.obstacle?.text).toContain('is damaged: it has 0 files instead of 2'),
    );
    expect((await volume()).home).toBe('h3');
    expect(await warningsOf('volume takeover data --yes')).toContain('the standby copy of data is damaged');
    expect(await warningsOf('volume rm data@1')).toContain('cannot compare data@1');

    await rig.run(['heal']);
    await hosts.settled();
    await eventually('the files are listed', async () =>
      expect(await skep('volume files data@1 --changed -o name')).toBe('a\nb\n'),
    );
    expect(await warningsOf('volume rm data@1')).toContain('data@1 has 2 files');

    await skep('volume use data data@1 --yes');
    await eventually('the files are back', async () =>
      expect(await skep('exec db -- ls /data')).toBe('a\nb\n'),
    );
    await eventually('it is protected again', async () => expect((await volume()).failsOverTo).toBeDefined());
  },
  900_000,
);
