/** A cell in this process that runs steps on the real engine. Its servers are in memory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCell } from '../../../src/agent/cell.ts';
import { dockerCommands } from '../../../src/agent/docker/commands.ts';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { stepHost } from '../../../src/agent/host/step-host.ts';
import { networkProber } from '../../../src/agent/workloads/prober.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import { cellIdSchema } from '../../../src/model/ids.ts';
import type { TaskInput } from '../../../src/model/task.ts';
import { docker, ensureTestImage, testImage, uniqueClusterId } from '../cells/docker.ts';
import { FakeServers } from '../cells/fake-cell-server.ts';
import { fakeMeter } from '../cells/fake-meter.ts';
import { fakeEmulator } from '../console/fake-emulator.ts';
import { recordingLog } from '../recording-log.ts';
import { until } from '../wait.ts';

export async function dockerCell() {
  await ensureTestImage();
  const cellId = cellIdSchema.parse(uniqueClusterId());
  const directory = mkdtempSync(join(tmpdir(), 'skep-steps-'));
  const servers = new FakeServers({ clock, cellId });
  const { log } = recordingLog();
  const runtime = dockerRuntime({ clock, log });
  const config = { cellId, zone: 'z1', address: '127.0.0.1', servers: servers.addresses, version: '0.6.0' };
  const start = () => {
    const stop = new AbortController();
    const host = stepHost({ directory, runtime, clock }, async () => dockerCommands({ clock, log }));
    const { done } = startCell({
      config: { ...config, allowPrivileged: false, allowOptions: ['network=host'] },
      runtime,
      host: { facts: async () => ({ memoryMb: 16_000, diskMb: 100_000, os: 'linux', arch: 'x64' }) },
      dial: servers.dial,
      prober: networkProber(),
      meter: fakeMeter(clock),
      createEmulator: fakeEmulator,
      stepHost: host,
      clock,
      rng,
      log,
      signal: stop.signal,
    });
    const end = (): Promise<void> => {
      stop.abort();
      return done;
    };
    return { host, stop: end };
  };
  let agent = start();
  const containers = async (...filters: string[]) =>
    (
      await docker(
        'ps',
        '-aq',
        ...[`skep.cell=${cellId}`, ...filters].flatMap((one) => ['-f', `label=${one}`]),
      )
    )
      .split('\n')
      .filter(Boolean);
  const outputOf = async (guid: string): Promise<string[]> => {
    const [id] = await containers(`skep.guid=${guid}`);
    const how = { follow: false, signal: new AbortController().signal };
    const lines: string[] = [];
    if (id === undefined) return lines;
    for await (const { stream, text } of runtime.logs(id, how))
      lines.push(stream === 'stderr' ? `! ${text}` : text);
    return lines;
  };
  const ended = async (guid: string) => {
    await until(() => servers.taskOf(guid).state === 'COMPLETED' || servers.taskOf(guid).rejectionCount > 0);
    if (servers.taskOf(guid).rejectionCount > 0) throw new Error(servers.taskOf(guid).rejectionReason);
    return { ...servers.taskOf(guid), output: await outputOf(guid) };
  };
  return {
    cellId,
    servers,
    runtime,
    containers,
    outputOf,
    ended,
    tools: () => agent.host.tools(),
    /** Runs a task to completion. */
    task: (guid: string, input: Partial<TaskInput>) =>
      ended(servers.task({ guid, image: testImage, ...input }).guid),
    stopAgent: () => agent.stop(),
    startAgent: () => void (agent = start()),
    async close(): Promise<void> {
      await agent.stop();
      // Newest first, because Podman cannot remove a container whose network another has joined.
      for (const id of await containers()) await docker('rm', '-f', '-v', id);
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

export type DockerCell = Awaited<ReturnType<typeof dockerCell>>;
