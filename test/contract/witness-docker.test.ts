/**
 * Tests inspecting a container's process through the host's /proc, to explain a container that never became healthy.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { procWitness } from '../../src/agent/host/proc-meter.ts';
import type { Container, Runtime } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers } from '../kit/cells/docker.ts';
import { eventually } from '../kit/wait.ts';

const { signal } = new AbortController();
const runtime: Runtime = dockerRuntime({ clock: systemClock, log: silentLog });
const witness = procWitness();
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(() => containers.removeAll());

test("reports a process's state and listening ports, and that it has exited", async () => {
  const script = 'httpd -p 8080; httpd -p 127.0.0.1:3000; sleep 3600 & trap "" TERM; wait';
  const id = await containers.run(['sh', '-c', script], { memoryMb: 64 });
  const container = (await runtime.inspect(id, { signal })) as Container;
  await eventually(() =>
    expect(witness.see(container)).toEqual({ name: 'sh', state: 'S', listens: ['127.0.0.1:3000', '8080'] }),
  );
  process.kill(container.pid, 'SIGSTOP');
  await eventually(() => expect(witness.see(container)).toMatchObject({ state: 'T' }));
  expect(witness.see({ id: 'f'.repeat(64), pid: container.pid })).toBeUndefined();
  process.kill(container.pid, 'SIGKILL');
  await eventually(() => expect(witness.see(container)).toBe('gone'));
});
