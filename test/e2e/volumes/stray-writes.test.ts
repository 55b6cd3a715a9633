/** Root replaces a volume's directory under a running service, on real hosts. */
import { dirname } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

longTest(
  'syncs, exports and moves fail and the volume is unprotected, until the directory is put back',
  async () => {
    const hosts = await networkHosts({ servers: 3 });
    onTestFinished(() => hosts.remove());
    const skep = (line: string) => hosts.insist(line.split(' '));
    const volume = async () => JSON.parse(await skep('volume show data -o json')) as VolumeView;
    const untilProtected = () =>
      eventually('it is protected', async () => expect((await volume()).failsOverTo).toBeDefined());

    await skep('volume add data --host h3');
    await skep(`run db ${testImage} -v data:/data --stop-grace 0s -- sleep 3600`);
    await skep('volume failover data 30m --yes');
    await untilProtected();

    const { folder = expect.unreachable() } = await volume();
    const onHome = (script: string) => hosts.rig.must('h3', `cd ${dirname(folder)} && ${script}`);
    await onHome('cp -a data copy && mv data data.bak && mv copy data');
    await skep('exec db -- touch /data/row');

    const both = `db writes to ${folder}.bak instead of ${folder}`;
    for (const line of ['volume standby data --now', 'volume export data -', 'volume move data h1 --yes'])
      expect(await hosts.skep(line.split(' ')), line).toMatchObject({
        stderr: expect.stringContaining(both),
      });
    await eventually('it is unprotected', async () => expect((await volume()).failsOverTo).toBeUndefined());
    expect((await hosts.skep(['status'])).stdout).toContain(`${folder}.bak`);

    await onHome('rmdir data && mv data.bak data');
    await eventually('it syncs again', () => skep('volume standby data --now'));
    await untilProtected();
    await skep('volume move data h1 --yes');
    await eventually('the row has moved', async () =>
      expect(await skep('exec db -- ls /data')).toBe('row\n'),
    );
  },
  900_000,
);
