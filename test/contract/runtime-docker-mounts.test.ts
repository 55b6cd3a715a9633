/** Mounts, users and commands, where Podman would differ from Docker. */
import { spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { ContainerMount } from '../../src/agent/core/container.ts';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import {
  type ContainerChanges,
  type Containers,
  docker,
  dockerContainers,
  onlyOn,
  testImage,
} from '../kit/cells/docker.ts';
import { because } from '../kit/skips.ts';

const { signal } = new AbortController();
const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
const top = mkdtempSync(join(tmpdir(), 'skep-mounts-'));
const image = `skep-test/seeded:${process.pid}`;
const volumes: string[] = [];
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
  const id = await docker('create', testImage);
  const script = `docker export ${id} | tar -x && echo seed >home/app/seed.txt && mkdir -m 700 empty &&
    chown 1000:1000 home/app/seed.txt empty && tar -c . |
    docker import -c 'ENTRYPOINT ["echo", "entrypoint"]' -c 'CMD ["echo", "command"]' -c 'ENV PATH=/bin' - ${image}`;
  const made = spawnSync('sh', ['-c', script], { cwd: directory() });
  await docker('rm', id);
  expect(made.status, `${made.stderr}`).toBe(0);
});
afterAll(async () => {
  await containers.removeAll();
  if (volumes.length > 0) await docker('volume', 'rm', '-f', ...volumes);
  await docker('rmi', image);
  rmSync(top, { recursive: true });
});

function directory(): string {
  const path = join(top, String(readdirSync(top).length));
  mkdirSync(path);
  return path;
}

async function outputOf(script: string, changes: ContainerChanges = {}): Promise<string[]> {
  const id = await containers.run([script], { image, entrypoint: ['sh', '-c'], ...changes });
  await containers.exited(id);
  const texts: string[] = [];
  for await (const { text } of runtime.logs(id, { follow: false, signal })) texts.push(text);
  return texts;
}

const place = { target: '/home/app', isReadOnly: false };

describe('a non-root user', () => {
  test('has no capabilities but can listen on port 80', async () => {
    const script =
      'grep -E "^Cap(Eff|Amb)" /proc/self/status | cut -f2; touch /etc/x 2>&1; httpd -p 80 && echo listens';
    const none = '0'.repeat(16);
    expect(await outputOf(script, { user: 'app' })).toEqual([
      none,
      none,
      'touch: /etc/x: Permission denied',
      'listens',
    ]);
  });

  test.each([
    [{}, '00000000800405fb'],
    [{ capAdd: ['NET_RAW'], capDrop: ['CHOWN'] }, '00000000800425fa'],
    [{ capAdd: ['CHOWN'], capDrop: ['ALL'] }, '0000000000000001'],
  ])('root gets exactly the configured capabilities for %j', async (options, bits) => {
    expect(await outputOf('grep CapEff /proc/self/status | cut -f2', { options })).toEqual([bits]);
  });
});

describe('a bind mount', () => {
  test.each([
    ['/home/app', ['1000:1000 755', 'new', 'seed.txt']],
    ['/empty', ['1000:1000 700', 'new']],
  ])('is seeded with the files and owner of %s when new', async (target, expected) => {
    const source = directory();
    const mounts = [{ kind: 'folder', source, ...place, target, isFilled: true } as const];
    const script = `cd ${target} && touch new && stat -c "%u:%g %a" . && ls`;
    expect(await outputOf(script, { user: 'app', mounts })).toEqual(expected);
    expect(readdirSync(source)).toEqual(expected.slice(1));
  });

  test('fails if its source is missing, instead of creating it', async () => {
    const source = join(top, 'missing');
    const started = outputOf('true', { mounts: [{ kind: 'folder', source, ...place }] });
    await expect(started).rejects.toThrow('bind source path does not exist');
    expect(existsSync(source)).toBe(false);
  });
});

describe('a volume with options', () => {
  /** Bind options use the same code path as NFS options, but need no server. */
  function share(device: string, isFilled = true): ContainerMount & { readonly name: string } {
    const name = `skep-${containers.clusterId}-${volumes.length}`;
    volumes.push(name);
    return {
      kind: 'driver',
      name,
      driver: 'local',
      options: { type: 'none', o: 'bind', device },
      isFilled,
      ...place,
    };
  }

  test.each([
    [true, ['new', 'seed.txt']],
    [false, ['new']],
  ])("stores writes and copies the image's files only if isFilled is true: %s", async (isFilled, files) => {
    const device = directory();
    await outputOf('touch /home/app/new', { mounts: [share(device, isFilled)] });
    expect(readdirSync(device)).toEqual(files);
  });

  test('mounts the specified file system type', async () => {
    const mounts = [{ ...share(''), options: { type: 'tmpfs', device: 'tmpfs', o: 'nr_inodes=77' } }];
    expect(await outputOf('grep " /home/app " /proc/mounts', { mounts })).toEqual([
      expect.stringMatching(/^tmpfs .*nr_inodes=77/),
    ]);
  });

  test('keeps its existing files and owner', async () => {
    const device = directory();
    writeFileSync(join(device, 'film'), '');
    chownSync(device, 77, 78);
    const mounts = [share(device)];
    for (const _ of ['first start', 'second start'])
      expect(await outputOf('cd /home/app; stat -c %u:%g .; ls', { mounts })).toEqual(['77:78', 'film']);
  });

  test('fails if it cannot be mounted', async () => {
    await expect(outputOf('true', { mounts: [share(join(top, 'away'))] })).rejects.toThrow(/mount/);
  });

  // Only Podman made such volumes.
  test.skipIf(because(onlyOn('podman')))(
    'is rejected with its data path if an earlier release created it without the options',
    async () => {
      const mount = share(directory());
      await docker('volume', 'create', mount.name);
      await expect(outputOf('true', { mounts: [mount] })).rejects.toThrow(
        /Copy what you need from \/.*_data/,
      );
    },
  );
});

test.each([
  [undefined, [], 'entrypoint echo command'],
  [[], [], 'command'],
  [[], ['echo', 'own'], 'own'],
])('the entrypoint %j with the arguments %j prints: %s', async (entrypoint, args, said) => {
  expect(await outputOf('', { entrypoint, args })).toEqual([said]);
});

// This writes to /run, which is only private for an engine started by with-engine.sh.
test.skipIf(because(onlyOn('podman-5')))('Podman finds a GPU by its CDI name', async () => {
  const devices = [{ name: 'GPU-1234', containerEdits: { env: ['CARD=1234'] } }];
  mkdirSync('/run/cdi', { recursive: true });
  writeFileSync(
    '/run/cdi/test.json',
    JSON.stringify({ cdiVersion: '0.5.0', kind: 'nvidia.com/gpu', devices }),
  );
  onTestFinished(() => rmSync('/run/cdi/test.json'));
  const gpu = { name: 'gpu', id: 'GPU-1234', shares: 1, files: [] };
  expect(await outputOf('echo $CARD', { devices: [gpu] })).toEqual(['1234']);
});
