/** When a sync may skip its pause, with a real container, kernel and file systems. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { mayHideWrites } from '../../../src/agent/host/hidden-writes.ts';
import { coarseTickMs, tickMs } from '../../../src/agent/volumes/core/listing.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers } from '../../kit/cells/docker.ts';
import { shell, signal } from '../../kit/volumes/backup-cell.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';

const runtime = dockerRuntime({ clock, log });
let containers: Containers;
let id: string;
const container = async () => (await runtime.inspect(id, { signal })) ?? expect.unreachable();

beforeAll(async () => {
  containers = await dockerContainers(runtime);
  id = await containers.run(['sleep', '3600']);
}, 300_000);
afterAll(() => containers.removeAll(), 300_000);

/** Maps a file from a process in the container's control groups, since its image has no program that can. */
async function mapFile(path: string) {
  const script = `import mmap, os, sys
for line in open('/proc/${(await container()).pid}/cgroup'):
  _, controller, group = line.strip().split(':', 2)
  procs = f'/sys/fs/cgroup/{controller}{group}/cgroup.procs'
  if '${id}' in group and os.path.exists(procs): open(procs, 'w').write('0')
page = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
print(page[0], flush=True)
for line in sys.stdin.buffer: page[0] = line[0]`;
  const child = spawn('python3', ['-c', script, path]);
  onTestFinished(() => void child.kill());
  await once(child.stdout, 'data');

  return async function close(text = ''): Promise<void> {
    child.stdin.end(text);
    await once(child, 'close');
  };
}

describe.each(['ext4', 'xfs'] as const)('on %s', (type) => {
  let disk: SmallDisk;
  beforeAll(() => {
    disk = smallDisk(320, type);
  });
  afterAll(() => disk?.close());

  /** `copy` also compares the standby copy with the original. */
  async function syncedVolume() {
    const pause = vi.fn<typeof runtime.pause>(runtime.pause);
    const cells = await twoCells(disk.path, { ...runtime, pause, list: async () => [await container()] });

    // These file systems have fine timestamps, so the test need not wait a second after each write.
    const { flush } = cells.a.copier;
    const flushes = vi.spyOn(cells.a.copier, 'flush').mockImplementation(async (...args) => {
      await sleep(2 * tickMs);
      return (await flush(...args)) + coarseTickMs - tickMs;
    });

    async function sync(...options: Parameters<typeof cells.copy>) {
      pause.mockClear();
      await cells.copy(...options);
      return pause.mock.calls.length > 0 ? 'paused' : 'skipped';
    }

    shell(
      'mkdir d; echo aaaa >d/f; touch -d 2020-01-01 d/f; ln -s d link; truncate -s 8M large',
      cells.home(),
    );
    expect([await sync(), await sync()]).toEqual(['paused', 'skipped']);
    return { ...cells, sync, flushes };
  }

  test('each change causes exactly one pause', async () => {
    const { sync, home } = await syncedVolume();
    for (const change of [
      'echo bbbb >d/f; touch -d 2020-01-01 d/f',
      'chown -h 7 link',
      'mv d e',
      'echo >>large',
      'rm e/f',
    ]) {
      shell(change, home());
      expect([change, await sync(), await sync()]).toEqual([change, 'paused', 'skipped']);
    }
    expect(await sync({ between: () => shell('echo late >>large', home()) })).toBe('paused');
  });

  test('a writable mapping counts as a change, and so does a write through one that has been closed', async () => {
    const { sync, home } = await syncedVolume();
    const close = await mapFile(`${home()}/d/f`);
    expect(await sync()).toBe('paused');
    await close();
    expect(await sync()).toBe('skipped');

    await (await mapFile(`${home()}/d/f`))('b');
    expect(await sync()).toBe('paused');
  });

  test('does not trust a ctime that a later write could share, or the clock', async () => {
    const { sync, home, flushes } = await syncedVolume();
    const writtenAt = clock.now() - tickMs;
    shell('echo bbbb >d/f', home());
    await flushes.withImplementation(async () => writtenAt, sync);
    expect(await sync()).toBe('paused');

    // After the clock is set back, a new write looks older than the last syncs.
    flushes.mockResolvedValue(clock.now() + 3_600_000);
    expect([await sync(), await sync()]).toEqual(['skipped', 'skipped']);
    shell('echo cccc >d/f', home());
    expect(await sync()).toBe('paused');
  });

  test('replaces a damaged standby copy', async () => {
    const { sync, copied } = await syncedVolume();
    await sleep(tickMs);
    shell('echo zzzz >d/f; touch -d 2020-01-01 d/f', copied());
    expect([await sync(), await sync()]).toEqual(['skipped', 'paused']);
  });

  test('a container with invisible processes or a tmpfs may hide writes', async () => {
    const tmpfs = mkdtempSync('/dev/shm/skep-');
    onTestFinished(() => rmSync(tmpfs, { recursive: true }));
    const running = await container();

    expect(await mayHideWrites(disk.path, new Map(), [running])).toBe(false);
    expect(await mayHideWrites(disk.path, new Map(), [{ ...running, pid: 0 }])).toBe(true);
    expect(await mayHideWrites(tmpfs, new Map(), [running])).toBe(true);
  });
});
