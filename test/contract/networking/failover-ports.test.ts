/** Fences, heartbeats and the rule monitor, in a network namespace with its own /run. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { noNamespaces } from '../../kit/networking/namespaces.ts';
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

  test('a closed fence or gate blocks the host and its bridge after nftables is flushed', async () => {
    const lines = await runIsolated(`
      import { applyFence } from './src/daemon/fence.ts';
      sh('ip link add skep-1 up type bridge; ip address add 198.19.128.1/24 dev skep-1');
      const attach = (n) => sh(\`set -e; n=\${n}; ip netns add c$n
        ip link add port$n up master skep-1 type veth peer eth0 netns c$n
        ip -n c$n address add 198.19.128.$n/24 dev eth0; ip -n c$n link set eth0 up\`);
      const ping = (from, to) => \`(\${from} busybox ping -c 1 -W 2 198.19.128.\${to} >/dev/null && echo \${to}) &\`;
      const printReachable = () => {
        const pings = ['', 'ip netns exec c2'].flatMap((from) => [3, 4, 5].map((to) => ping(from, to)));
        console.log(sh('nft flush ruleset; ' + pings.join(' ') + ' wait').split(/\\s/).sort().join(''));
      };

      for (const n of [2, 3, 5]) attach(n);
      await applyFence(['198.19.128.3'], 'skep-fence', log);
      // A gate closes before its container starts.
      await applyFence(['198.19.128.4'], 'skep-gate', log);
      attach(4);
      printReachable();
      await applyFence(['198.19.128.5'], 'skep-fence', log);
      printReachable();
      sh('ip link delete port3');
      await applyFence([], 'skep-gate', log);
      printReachable();
      sh('echo 198.19.0.0/16 198.19.0.1 198.19.0.2 >/run/range; sh packaging/network.sh /run remove');
      printReachable();
      await applyFence(['198.19.128.4'], 'skep-gate', log);
      sh('CURRENT=/run/older-release; . packaging/install/services.sh; drop_fence_filters');
      printReachable();`);

    expect(lines).toEqual(['55', '33', '44', '4455', '4455']);
  });

  test('a process that mounts part of a volume is found without Docker', async () => {
    const lines = await runIsolated(`
      import { spawn } from 'node:child_process';
      import { once } from 'node:events';
      import { hasProcesses } from './src/agent/host/container-processes.ts';
      sh('mkdir -p "/run/my data/sub" /run/my /run/target; ln -s "my data" /run/link');
      const script = 'mount --bind /run/link/sub /run/target && echo && exec cat';
      const child = spawn('unshare', ['--mount', 'sh', '-c', script]);
      await once(child.stdout, 'data');
      console.log(await hasProcesses([], ['/run/link']), await hasProcesses([], ['/run/my']));
      child.stdin.end();
      await once(child, 'exit');
      console.log(await hasProcesses([], ['/run/link']));`);

    expect(lines).toEqual(['true false', 'false']);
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
