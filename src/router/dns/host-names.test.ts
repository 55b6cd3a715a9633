import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import { HostNames } from './host-names.ts';

test.each([
  ['2.85', 'SIGHUP'],
  ['2.88', 'SIGTERM'],
])('after a change of names, the first signal to dnsmasq %s is %s', async (version, wanted) => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-names-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'dnsmasq'), `#!/bin/sh\necho 'Dnsmasq version ${version}'\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  vi.stubEnv('INVOCATION_ID', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  // It stands for the first name server, which the agent knows by the path of its settings.
  const server = spawn('sh', ['-c', 'echo; read -r line', join(folder, 'dns/1.conf')]);
  const ended = once(server, 'exit');
  await once(server.stdout, 'data');
  mkdirSync(join(folder, 'dns'));
  writeFileSync(join(folder, 'dns/1.pid'), String(server.pid));
  const tools = { clock: virtualClock(), log: silentLog, rng: seededRng(1), signal: AbortSignal.abort() };
  await new HostNames({
    releasePort: async () => true,
    folder,
    steer: '',
    ...tools,
  }).serve({
    range: '198.19.0.0/16',
    services: [],
    containers: [],
  });
  server.kill();
  expect(await ended).toEqual([null, wanted]);
});
