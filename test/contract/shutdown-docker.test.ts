/** packaging/shutdown.sh with real containers. Its `docker ps` lists only the containers of this test. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { docker, dockerContainers } from '../kit/cells/docker.ts';
import { eventually } from '../kit/wait.ts';

const { signal } = new AbortController();
const runtime = dockerRuntime({ clock: systemClock, log: silentLog });

async function shutDown(clusterId: string): Promise<void> {
  const bin = mkdtempSync(join(tmpdir(), 'skep-shutdown-'));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  const programs = {
    systemctl: 'echo stopping',
    docker: `[ "$1" != ps ] || set -- ps --quiet --filter label=skep.cluster=${clusterId}\nPATH=$REAL_PATH\nexec docker "$@"`,
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  const { PATH } = process.env;
  const script = join(import.meta.dirname, '../../packaging/shutdown.sh');
  const env = { ...process.env, REAL_PATH: PATH, PATH: `${bin}:${PATH}` };
  await promisify(execFile)('sh', [script, '/dev/null'], { env });
}

test('each container gets its own grace period, and stops before its dependency', async () => {
  const containers = await dockerContainers(runtime);
  onTestFinished(() => containers.removeAll());
  async function start(onStop: string, stopGraceMs: number, dependencyDepth: number): Promise<string> {
    const spec = containers.spec(['sh', '-c', `trap '${onStop}' TERM; echo ready; sleep 3600 & wait`]);
    const identity = { ...spec.identity, stopGraceMs, dependencyDepth };
    const id = await runtime.create({ ...spec, identity }, { signal });
    await runtime.start(id, { signal });
    await eventually(async () => expect(await docker('logs', id)).toContain('ready'));
    return id;
  }
  // The first takes longer to stop than Docker's default of 10 seconds, and the second ignores SIGTERM.
  const ids = await Promise.all([start('sleep 13; exit 0', 200_000, 1), start('', 0, 0)]);

  await shutDown(containers.clusterId);

  const [web, db] = await Promise.all(ids.map((id) => containers.exited(id)));
  expect([web?.exitCode, db?.exitCode]).toEqual([0, 137]);
  expect(db?.finishedAt).toBeGreaterThan(web?.finishedAt ?? Infinity);
  expect(await docker('inspect', '-f', '{{.Config.StopTimeout}}', ...ids)).toBe('200\n0');
});
