/** A copy must read the directory that the container writes to, with a real container and kernel. */

import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { findStrayWrites } from '../../../src/agent/host/stray-writes.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { type Containers, docker, dockerContainers } from '../../kit/cells/docker.ts';
import { shell, signal } from '../../kit/volumes/backup-cell.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';

const runtime = dockerRuntime({ clock, log });
let containers: Containers;
beforeAll(async () => {
  containers = await dockerContainers(runtime);
}, 300_000);
afterAll(() => containers.removeAll(), 300_000);

const replace = 'cp -a data copy; mv data data.bak; mv copy data';

async function volumeInUse({ subpath = '', source = (home: string) => home + subpath } = {}) {
  let id = '';
  const container = async () => (await runtime.inspect(id, { signal })) ?? expect.unreachable();
  const cells = await twoCells(undefined, { ...runtime, list: async () => [await container()] });
  mkdirSync(cells.home() + subpath, { recursive: true });

  const mount = { kind: 'folder', source: source(cells.home()), target: '/d', isReadOnly: false } as const;
  const spec = containers.spec(['sleep', '3600'], { mounts: [mount] });
  const volumes = [{ volumeId: cells.volumeId, setId: cells.data, epoch: 1, isReadOnly: false }];
  id = await runtime.create({ ...spec, identity: { ...spec.identity, volumes } }, { signal });
  await runtime.start(id, { signal });

  const write = () => docker('exec', id, 'sh', '-c', 'echo row >>/d/table');
  return { ...cells, container, write, set: dirname(cells.home()) };
}

test.each(['', '/sub'])(
  'nothing is copied while the directory of mount "%s" is replaced',
  async (subpath) => {
    const { copy, write, set, copied } = await volumeInUse({ subpath });
    await copy();
    shell(replace, set);
    await write();

    const both = `web writes to ${set}/data.bak${subpath} instead of ${set}/data,`;
    await expect(copy()).rejects.toThrow(both);
    await expect(copy({ isMove: true })).rejects.toThrow(both);

    shell('rm -r data; mv data.bak data', set);
    await copy();
    expect(shell(`cat .${subpath}/table`, copied())).toBe('row\n');
  },
);

test('a copy fails if the directory is replaced after its first pass', async () => {
  const { copy, set } = await volumeInUse();
  await expect(copy({ between: () => shell(replace, set) })).rejects.toThrow('was replaced or remounted');
});

test('a mounted subdirectory may be renamed within the volume', async () => {
  const { copy, write, home, copied } = await volumeInUse({ subpath: '/sub' });
  shell('mv sub renamed; mkdir sub', home());
  await write();

  await copy();
  expect(shell('cat renamed/table', copied())).toBe('row\n');
});

test('a data directory may be a symlink, as long as it points to the mounted directory', async () => {
  const { copy, set } = await volumeInUse({
    source(home) {
      renameSync(home, `${home}-first`);
      symlinkSync('data-first', home);
      return `${home}-first`;
    },
  });
  await copy({ isCompared: false });

  shell('cp -a data-first data-second; ln -sfn data-second data', set);
  await expect(copy()).rejects.toThrow(`writes to ${set}/data-first instead of`);
});

test("a mount that cannot be inspected is judged by Docker's source", async () => {
  const { container, home, data, set } = await volumeInUse();
  const hidden = { ...(await container()), pid: 0 };
  expect(await findStrayWrites(hidden, { id: data }, home())).toBeUndefined();

  // Docker's data-root has moved, and the label still has the old path.
  const writableMounts = [{ source: home(), target: '/d', volume: 'shop_db' }];
  const adopted = { id: data, docker: { name: 'shop_db', path: `${set}/old` } };
  mkdirSync(adopted.docker.path);
  expect(await findStrayWrites({ ...hidden, writableMounts }, adopted, adopted.docker.path)).toBe(home());
});
