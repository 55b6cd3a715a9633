/** Tests device discovery from driver files. Symlinks to /dev/zero stand in for devices. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { countedDevices } from '../core/devices.ts';
import { hostDevices } from './host-devices.ts';

const device = Symbol('device');

function hostWith(files: Record<string, string | symbol>): string {
  const root = mkdtempSync(join(tmpdir(), 'skep-devices-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    if (typeof content === 'string') writeFileSync(join(root, path), content);
    else symlinkSync('/dev/zero', join(root, path));
  }
  return root;
}

const amd = {
  'dev/kfd': device,
  'dev/dri/renderD129': device,
  'sys/class/drm/renderD128/device/vendor': '0x8086\n',
  'sys/class/drm/renderD129/device/vendor': '0x1002\n',
};
const card = (slot: number): string => `proc/driver/nvidia/gpus/0000:0${slot}:00.0/information`;
const says = (uuid: string, excluded = 'No'): string =>
  `Model: \t\t Tesla T4\nGPU UUID: \t ${uuid}\nDevice Minor: \t 0\nGPU Excluded:\t ${excluded}\n`;

test('reports nothing on a host without devices', async () => {
  expect(countedDevices(await hostDevices(() => [], hostWith({}))())).toEqual({});
});

test('reports NVIDIA cards once the driver has set them up, and ignores other GPUs beside them', async () => {
  const root = hostWith({
    ...amd,
    [card(1)]: says('GPU-1a'),
    [card(2)]: says('GPU-????'),
    [card(3)]: says('GPU-3c', 'Yes'),
  });
  const look = hostDevices(() => [], root);
  expect(countedDevices(await look()).devices).toEqual([
    { name: 'gpu', count: 1, problem: expect.stringContaining('0000:02:00.0') },
  ]);
  writeFileSync(join(root, card(2)), says('GPU-2b'));
  expect(await look()).toMatchObject({ found: [{ id: 'GPU-1a' }, { id: 'GPU-2b' }], problems: [] });
});

test('an AMD GPU consists of its render node and /dev/kfd', async () => {
  const { found } = await hostDevices(() => [], hostWith(amd))();
  expect(found).toMatchObject([
    { name: 'gpu', files: [{ path: '/dev/dri/renderD129' }, { path: '/dev/kfd' }] },
  ]);
});

test('a named device is available only if its path is a device file', async () => {
  const named = ['a', 'b', 'c'].map((name) => ({ name, path: `/dev/${name}`, shares: 3 }));
  expect(
    countedDevices(await hostDevices(() => named, hostWith({ 'dev/a': device, 'dev/b': '' }))()).devices,
  ).toEqual([
    { name: 'a', count: 3 },
    { name: 'b', count: 0, problem: '/dev/b is not a device file' },
    { name: 'c', count: 0, problem: '/dev/c does not exist' },
  ]);
});
