/** Fences, heartbeats and the rule monitor, in a network namespace with its own /run. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { noNamespaces } from '../../kit/services/namespaces.ts';
import { because } from '../../kit/skips.ts';

/** Runs a module in the repository's root, and returns its lines of output. */
async function runIsolated(body: string): Promise<string[]> {
  const setUp = 'mount -t tmpfs tmpfs /run && ip link set lo up && exec "$0" --input-type=module -e "$1"';
  const program = `
    import { execSync } from 'node:child_process';
    import { silentLog } from './src/base/log.ts';
    import { systemClock as clock } from './src/base/node/system-clock.ts';
    const sh = (script) => execSync(script, { encoding: 'utf8' });
    const stop = new AbortController();
    const { signal } = stop;
    const finish = (...words) => { if (!signal.aborted) console.log(...words); stop.abort(); };
    const log = { ...silentLog, warn: (event, { reason }) => finish(event, reason) };
    ${body}`;

  const args = ['--net', '--mount', 'sh', '-c', setUp, process.execPath, program];
  const cwd = join(import.meta.dirname, '../../..');
  const { stdout } = await promisify(execFile)('unshare', args, { cwd, timeout: 100_000 });
  return stdout.trim().split('\n');
}

describe.skipIf(because(noNamespaces()))('on a real kernel', { timeout: 120_000 }, () => {
  test('a firewall reload restores the closed fence and gate first, without an agent', async () => {
    const lines = await runIsolated(`
      import { applyFence } from './src/daemon/fence.ts';
      sh('echo 198.19.0.0/16 198.19.0.1 198.19.0.2 >/run/range; echo table ip skep >/run/rules.nft');
      const reload = () => {
        const rules = sh('nft flush ruleset; sh packaging/network.sh /run; nft list ruleset');
        console.log(rules.match(/skep[-a-z]*|198[.0-9]+/g).join(' '));
      };
      await applyFence(['198.19.128.2']);
      await applyFence(['198.19.128.3'], 'skep-gate');
      reload();
      await applyFence([]);
      reload();`);

    expect(lines).toEqual([
      'skep-fence 198.19.128.2 skep-gate 198.19.128.3 skep',
      'skep-gate 198.19.128.3 skep',
    ]);
  });

  test('a host that advertises a NAT address receives heartbeats', async () => {
    const lines = await runIsolated(`
      import { failoverPorts } from './src/daemon/failover.ts';
      const ports = failoverPorts({ config: { dataDir: '/run', address: '203.0.113.5' }, clock, log, signal });
      ports.listen(finish);
      ports.send('127.0.0.1', 'heartbeat');`);

    expect(lines).toEqual(['heartbeat']);
  });

  test('the monitor notices a flush without warnings, with the syntax that nftables 1.1.3 accepts', async () => {
    const lines = await runIsolated(`
      import { writeFileSync } from 'node:fs';
      import { linuxKernel } from './src/router/kernel/linux-kernel.ts';
      const wrapper = ['#!/bin/sh', '[ "$2" != destroy ] || exit 1', 'exec ' + sh('command -v nft').trim() + ' "$@"'];
      writeFileSync('/run/nft', wrapper.join('\\n'), { mode: 0o755 });
      process.env.PATH = '/run:' + process.env.PATH;

      const flushing = setInterval(() => sh('nft add table ip other; nft flush ruleset'), 200);
      await linuxKernel({ folder: '/run', clock, log }).watch({ rules: () => finish('flushed'), links() {} }, { signal });
      clearInterval(flushing);`);

    expect(lines).toEqual(['flushed']);
  });
});
