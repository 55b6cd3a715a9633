/**
 * Helpers for real containers: the offline test image, unique names, and cleanup limited to a test's own containers.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Container, ContainerSpec, Runtime } from '../../../src/agent/runtime.ts';
import { buildContainerSpec } from './container-spec.ts';

const run = promisify(execFile);

/** Holds busybox with every applet in /bin, users root and app, and /www/index.html. */
export const testImage = 'skep-test/busybox:1';

/** The engine started by `test/reliability/engines/with-engine.sh`. Defaults to this machine's Docker. */
export const testEngine = process.env['SKEP_TEST_ENGINE'] ?? 'docker';
export const onPodman = testEngine.startsWith('podman');

/** Reasons to skip a test. `podman` stands for all its versions. */
export const notOn = (engine: string): string | undefined =>
  testEngine.startsWith(engine) ? `${testEngine} cannot do what they test` : undefined;
export const onlyOn = (engine: string): string | undefined =>
  testEngine.startsWith(engine) ? undefined : `they need ${engine}, which npm run reliability brings`;

/** Builds the test image if it is missing. */
export async function ensureTestImage(): Promise<void> {
  await run('sh', [fileURLToPath(new URL('../../../scripts/test-image.sh', import.meta.url)), testImage]);
}

/** Runs `docker` and returns its trimmed output. */
export async function docker(...args: readonly string[]): Promise<string> {
  return (await run('docker', [...args])).stdout.trim();
}

/** The test image with a `VOLUME`, which belongs to the user app and has the file `seed`. Remove it with `docker rmi`. */
export async function imageWithVolume(folder: string): Promise<string> {
  const image = `skep-test/volume:${uniqueClusterId()}`;
  const fill = `mkdir -p ${folder} && echo image >${folder}/seed && chown -R app ${folder}`;
  const id = await docker('create', '--network', 'none', testImage, 'sh', '-c', fill);
  await docker('start', '--attach', id);
  // Podman 4 rejects `commit` from a newer Docker CLI.
  const script = `docker export "$0" | docker import -c "VOLUME $1" -c 'CMD ["/bin/sh"]' -c 'ENV PATH=/bin' - "$2"`;
  await run('sh', ['-c', script, id, folder, image]);
  await docker('rm', id);
  return image;
}

export function uniqueClusterId(): string {
  return `test-${process.pid}-${randomBytes(4).toString('hex')}`;
}

/** Removes all containers of a test cluster. Uses the Docker CLI, so that a bug in Skep cannot break the cleanup. */
export async function removeContainersOf(clusterId: string): Promise<void> {
  const ids = await docker('ps', '-aq', '--filter', `label=skep.cluster=${clusterId}`);
  if (ids !== '') await docker('rm', '-f', '-v', ...ids.split('\n'));
}

/** A TCP port that was free a moment ago. */
export async function freePort(address = '127.0.0.1'): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, address, resolve);
  });
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** Creates the containers of one test file under a unique cluster ID, so they can be removed together. */
export interface Containers {
  readonly clusterId: string;
  /** Returns the spec of a container that runs `args`, with small defaults that `changes` overrides. */
  spec(args: readonly string[], changes?: ContainerChanges): ContainerSpec;
  /** Creates and starts a container. */
  run(args: readonly string[], changes?: ContainerChanges): Promise<string>;
  /** Waits until the container has exited. */
  exited(id: string): Promise<Container>;
  removeAll(): Promise<void>;
}

export type ContainerChanges = Partial<Omit<ContainerSpec, 'identity'>> & {
  readonly kind?: 'lrp' | 'task';
};

const exitDeadlineMs = 20_000;

export async function dockerContainers(runtime: Runtime): Promise<Containers> {
  await ensureTestImage();
  const clusterId = uniqueClusterId();
  const { signal } = new AbortController();
  let made = 0;

  const spec: Containers['spec'] = (args, { kind = 'lrp', ...changes } = {}) => {
    const instanceGuid = `${clusterId}-${++made}`;
    const identity = { clusterId, cellId: 'cell-1', kind, guid: 'web', index: 0, instanceGuid };
    return buildContainerSpec({ identity, image: testImage, args, ...changes });
  };

  return {
    clusterId,
    spec,
    async run(args, changes) {
      const id = await runtime.create(spec(args, changes), { signal });
      await runtime.start(id, { signal });
      return id;
    },
    async exited(id) {
      for (const giveUpAt = Date.now() + exitDeadlineMs; ; await sleep(20)) {
        const container = await runtime.inspect(id, { signal });
        if (container?.state === 'exited') return container;
        if (Date.now() > giveUpAt) throw new Error(`container ${id} is still ${container?.state ?? 'gone'}`);
      }
    },
    removeAll: () => removeContainersOf(clusterId),
  };
}
