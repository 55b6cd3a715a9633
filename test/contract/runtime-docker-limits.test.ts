/** Tests the limits, privileges, ports and environment of real containers, and image pulls from a registry. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import type { Runtime } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import {
  type ContainerChanges,
  type Containers,
  docker,
  dockerContainers,
  freePort,
  notOn,
  onPodman,
} from '../kit/cells/docker.ts';
import { type Registry, startRegistry } from '../kit/images/registry.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

const { signal } = new AbortController();
const runtime: Runtime = dockerRuntime({ clock: systemClock, log: silentLog });
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(() => containers.removeAll());

const sh = (script: string): string[] => ['sh', '-c', script];

/** Runs a container to completion and returns its output. */
async function outputOf(args: readonly string[], changes?: ContainerChanges): Promise<string[]> {
  const id = await containers.run(args, changes);
  await containers.exited(id);
  const texts: string[] = [];
  for await (const { text } of runtime.logs(id, { follow: false, signal })) texts.push(text);
  return texts;
}

/** Reads the cgroup v1 file, falling back to v2. */
const cgroup = (v1: string, v2: string) => sh(`cd /sys/fs/cgroup; cat ${v1} 2>/dev/null || cat ${v2}`);

async function statusFields(): Promise<Record<string, string>> {
  const lines = await outputOf(['cat', '/proc/self/status']);
  return Object.fromEntries(lines.map((line) => line.split(/:\s+/) as [string, string]));
}

test('reports an externally paused container through inspect and events', async () => {
  const id = await containers.run(['sleep', '60']);
  const heard: string[] = [];
  const stop = new AbortController();
  const owner = { clusterId: containers.clusterId, cellId: 'cell-1', signal: stop.signal };
  const following = runtime.events(owner, (event) => void heard.push(event.kind));
  await docker('pause', id);
  expect(await runtime.inspect(id, { signal })).toMatchObject({ state: 'running', isPaused: true });
  await docker('unpause', id);
  await eventually(() => expect(heard).toEqual(['paused', 'resumed']));
  expect(await runtime.inspect(id, { signal })).not.toHaveProperty('isPaused');
  stop.abort();
  await following;
});

test('a sidecar joins the network of another container, and has its own kind', async () => {
  const owner = await containers.run(
    sh('mkdir /w; echo inside > /w/index.html; httpd -f -p 127.0.0.1:80 -h /w'),
  );
  const main = (await runtime.inspect(owner, { signal })) ?? expect.unreachable();
  const identity = { ...main.identity, sidecar: 'proxy', turn: 1 };
  const spec = containers.spec(sh('until wget -qO- http://127.0.0.1/; do sleep 0.1; done'));
  const id = await runtime.create(
    { ...spec, identity, networkOf: { id: owner, isBound: false } },
    { signal },
  );
  await runtime.start(id, { signal });
  expect(await containers.exited(id)).toMatchObject({ exitCode: 0, identity });
  expect((await docker('inspect', '-f', '{{index .Config.Labels "skep.kind"}}', id)).trim()).toBe('sidecar');
  await runtime.remove(id, { signal });
});

describe('limits', () => {
  test('[diego 196] applies the memory limit', async () => {
    const memory = await outputOf(cgroup('memory/memory.limit_in_bytes', 'memory.max'), { memoryMb: 48 });
    expect(memory).toEqual([String(48 * 1_048_576)]);
  });

  test('[diego 191, 196] applies the process limit', async () => {
    expect(await outputOf(cgroup('pids/pids.max', 'pids.max'), { maxPids: 33 })).toEqual(['33']);
    expect(await outputOf(cgroup('pids/pids.max', 'pids.max'), { maxPids: 0 })).toEqual(['max']);
  });

  test('[diego 196] applies the CPU quota', async () => {
    const [quota, period] = (
      await outputOf(
        sh(
          'cd /sys/fs/cgroup; cat cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us 2>/dev/null || tr " " "\\n" < cpu.max',
        ),
        { cpuMilli: 250 },
      )
    ).map(Number);
    expect(quota! / period!).toBe(0.25);
  });

  test('applies the CPU weight', async () => {
    const shares = async (cpuWeight: number) =>
      Number((await outputOf(cgroup('cpu/cpu.shares', 'cpu.weight'), { cpuWeight }))[0]);
    const full = await shares(100);
    expect([1_024, 39]).toContain(full);
    expect(await shares(50)).toBeLessThan(full);
  });

  test("accepts limits above the host's capacity", async () => {
    await outputOf(['true'], { cpuMilli: 1_000_000, memoryMb: 2 ** 22 });
  });

  // With cgroup v1, Podman 4 reports only the status.
  test.skipIf(because(notOn('podman-4')))(
    '[diego 192] reports an OOM kill when the memory limit is exceeded',
    async () => {
      // Doubling a string exhausts memory in milliseconds. The exit is delayed because Docker drops the OOM event if the
      // exit event arrives first.
      const id = await containers.run(sh('(a=x; while :; do a=$a$a; done); s=$?; sleep 3; exit $s'), {
        memoryMb: 16,
      });
      expect(await containers.exited(id)).toMatchObject({ oomKilled: true, exitCode: 137 });
    },
  );
});

describe('rights', () => {
  const netRaw = 1n << 13n;
  const sysAdmin = 1n << 21n;
  const mknod = 1n << 27n;
  const chown = 1n;

  test('[diego 317-318] drops capabilities and sets no-new-privileges by default', async () => {
    const status = await statusFields();
    const bounding = BigInt(`0x${status['CapBnd']}`);
    expect(status['NoNewPrivs']).toBe('1');
    expect(bounding & (netRaw | sysAdmin | mknod)).toBe(0n);
    expect(bounding & chown).toBe(chown);
  });

  test('[diego 316, 318] drops nothing for a privileged container', async () => {
    // Inspect the container without running it, because not every test machine can grant these capabilities.
    const id = await runtime.create(containers.spec(['true'], { privileged: true }), { signal });
    const format = '{{.HostConfig.Privileged}} {{.HostConfig.CapDrop}} {{.HostConfig.SecurityOpt}}';
    expect(await docker('inspect', '--format', format, id)).toMatch(
      // Podman also lists the capabilities that this machine lacks.
      onPodman ? /^true (?!.*no-new-privileges)/ : /^true \[\] (?!.*no-new-privileges)/,
    );
  });

  test('the defaults allow chown, dropping root and binding port 80', async () => {
    const script = `echo secret > /www/x; chown app /www/x; chmod 400 /www/x
      httpd -p 80 -u app -h /www; wget -qO - http://127.0.0.1/x; su -s /bin/sh app -c "id -un"`;
    expect(await outputOf(sh(script))).toEqual(['secret', 'app']);
  });
});

describe('a container', () => {
  test('[diego 8-10] gets its environment, user and working directory, and the last duplicate variable wins', async () => {
    const env = [
      { name: 'COLOUR', value: 'red' },
      { name: 'COLOUR', value: 'deep blue=x' },
    ];
    const lines = await outputOf(sh('echo $COLOUR; id -un; pwd'), { env, user: 'app', dir: '/home/app' });
    expect(lines).toEqual(['deep blue=x', 'app', '/home/app']);
  });

  test("[diego 177] runs the image's own command when given none", async () => {
    const id = await containers.run([]);
    const [, ...processes] = (await docker('top', id, '-eo', 'pid,args')).split('\n');
    expect(processes.map((line) => line.replace(/^\s*\d+\s+/, '').trim())).toEqual(['/bin/sh']);
  });

  test('gives a task EOF on stdin', async () => {
    expect(await outputOf(sh('cat; echo done'), { kind: 'task' })).toEqual(['done']);
  });

  test.each([
    ['a missing command', ['nosuchprogram'], {}, /executable file (?:\S+ )?not found/],
    ['a command that is not executable', ['/www/index.html'], {}, /permission denied|is not executable/i],
    ['an unknown user', ['true'], { user: 'nosuchuser' }, /unable to find user nosuchuser/],
  ])('with %s is rejected with a clear error', async (_, args, changes, reason) => {
    await expect(containers.run(args, changes)).rejects.toMatchObject({
      code: 'InvalidRequest',
      message: expect.stringMatching(reason),
    });
  });

  // Podman has no such minimum.
  test.skipIf(because(notOn('podman')))(
    'with too little memory to start is rejected with a clear error',
    async () => {
      await expect(containers.run(['true'], { memoryMb: 1 })).rejects.toMatchObject({
        code: 'InvalidRequest',
        message: expect.stringMatching(/minimum memory limit/i),
      });
    },
  );
});

describe('ports', () => {
  test('[diego 185] are reachable on the host address', async () => {
    const hostPort = await freePort();
    const ports = [{ containerPort: 8080, hostPort }];
    const id = await containers.run(['httpd', '-f', '-p', '8080', '-h', '/www'], { ports });
    await eventually(async () => {
      const answer = await fetch(`http://127.0.0.1:${hostPort}/`);
      expect(await answer.text()).toContain('It works.');
    });
    const container = await runtime.inspect(id, { signal });
    expect(container?.ports).toEqual(ports);
    expect(container?.ipAddress).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
  });

  test('are bound only to the host address', async () => {
    const hostPort = await freePort('127.0.0.2');
    await containers.run(['sleep', '3600'], {
      hostAddress: '127.0.0.2',
      ports: [{ containerPort: 80, hostPort }],
    });
    const server = createServer().listen(hostPort, '127.0.0.3');
    await once(server, 'listening');
    server.close();
  });

  test('are rejected if a host process is using them', async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port: hostPort } = server.address() as { port: number };
    const started = containers.run(['true'], { ports: [{ containerPort: 80, hostPort }] });
    await expect(started).rejects.toMatchObject({
      code: 'ResourceConflict',
      hint: expect.stringContaining('ss -ltnp'),
    });
    server.close();
  });

  test('are rejected on an address that the host does not have', async () => {
    const started = containers.run(['true'], {
      hostAddress: '192.0.2.1',
      ports: [{ containerPort: 80, hostPort: await freePort() }],
    });
    await expect(started).rejects.toMatchObject({ code: 'InvalidRequest' });
  });
});

describe('images', () => {
  let registry: Registry;
  beforeAll(async () => {
    registry = await startRegistry();
  });
  afterAll(async () => {
    await docker('rmi', '-f', registry.image);
    await registry.close();
  });
  const ensure = (image: string) => runtime.ensureImage(image, { signal });

  test('[diego 312] are pulled only if they are missing', async () => {
    await ensure(registry.image);
    expect(registry.layerFetches()).toBe(1);
    await ensure(registry.image);
    expect(registry.layerFetches()).toBe(1);
    const id = await runtime.create(containers.spec([], { image: registry.image }), { signal });
    const marker = await runtime.readFile(id, '/marker', { maxBytes: 1_000, signal });
    expect(Buffer.from(marker).toString()).toMatch(/^made by/);
    await runtime.remove(id, { signal });
  });

  test.each([
    [
      'that is unknown',
      (host: string) => `${host}/team/nothing:9`,
      'ResourceNotFound',
      /manifest unknown|: not found/,
    ],
    ['that is private', (host: string) => `${host}/team/private:1`, 'ResourceNotFound', /./],
    ['from an unreachable registry', () => '127.0.0.1:1/team/app:1', 'Unavailable', /connection refused/],
    [
      'that is misspelt',
      () => 'Nginx:1',
      'InvalidRequest',
      /invalid reference format|repository name must be lowercase/,
    ],
  ])("[diego 199-200] an image %s is rejected with the registry's error", async (_, image, code, reason) => {
    const error = expect.objectContaining({
      code,
      message: expect.stringMatching(reason),
      hint: expect.any(String),
    });
    await expect(ensure(image(registry.host))).rejects.toEqual(error);
  });
});
