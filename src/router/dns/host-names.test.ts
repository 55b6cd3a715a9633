import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { eventually } from '../../../test/kit/wait.ts';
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
  // Stands in for the first name server, which the agent identifies by its config path.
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

test('a DNS server that answers after its start timed out is no longer a problem', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-names-'));
  const [clock, stop] = [virtualClock(), new AbortController()];
  writeFileSync(join(folder, 'dnsmasq'), '#!/bin/sh\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  vi.stubEnv('INVOCATION_ID', undefined);

  let isAnswering = true;
  const ask = async () => (isAnswering ? [] : undefined);
  const tools = { clock, log: silentLog, rng: seededRng(1), signal: stop.signal };
  const names = new HostNames({ releasePort: async () => true, folder, steer: '', ...tools }, ask);
  onTestFinished(async () => {
    stop.abort();
    await names.done;
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const until = (what: string, isMet: () => boolean) =>
    eventually(what, async () => {
      await clock.advance(4_000);
      expect(isMet()).toBe(true);
    });

  await names.serve({ range: '198.19.0.0/16', services: [], containers: [] });
  await until('both servers have started', () => existsSync(join(folder, 'dns/2.used')));
  isAnswering = false;
  await until('the problem is reported', () => names.troubles.length > 0);
  isAnswering = true;
  await until('the problem is cleared', () => names.troubles.length === 0);
});
