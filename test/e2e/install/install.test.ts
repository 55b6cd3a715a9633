/** Tests install.sh end to end: install, rerun, upgrade, failures, interruption and uninstall. */

import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../../kit/e2e-cluster.ts';
import {
  breakProgram,
  checkout,
  type Installation,
  installation,
  listenOn,
  otherCheckout,
} from '../../kit/install/install.ts';
import { longTest } from '../../kit/long-run.ts';
import { because, noRoot } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

let here: Installation;
const others: string[] = [];

function other(): string {
  const folder = otherCheckout();
  others.push(folder);
  return folder;
}

const scripts = ['packaging', 'packaging/install'].flatMap((folder) =>
  readdirSync(join(checkout, folder))
    .filter((name) => name.endsWith('.sh'))
    .map((name) => join(checkout, folder, name)),
);

describe('the scripts', () => {
  it('pass shellcheck and the dash and busybox syntax checks', () => {
    execFileSync('shellcheck', [join(checkout, 'install.sh'), ...scripts], { stdio: 'pipe' });
    for (const script of scripts) {
      execFileSync('sh', ['-n', script], { stdio: 'pipe' });
      execFileSync('busybox', ['ash', '-n', script], { stdio: 'pipe' });
    }
  });
});

// Installing requires root.
describe.skipIf(because(noRoot))('install.sh', () => {
  beforeAll(async () => {
    here = await installation();
  });

  afterAll(async () => {
    await here.remove();
    for (const folder of others) rmSync(folder, { recursive: true, force: true });
  });

  it('rejects an unknown option', async () => {
    const result = await here.install(['--demmo']);
    expect(result).toMatchObject({ code: 2, stdout: '' });
    expect(result.stderr).toContain("unknown option '--demmo'");
    expect(readdirSync(here.root)).toEqual([]);
  });

  it('reports a port in use, its process and the fix, before changing anything', async () => {
    const holder = await listenOn(here.portBase + 1);
    const result = await here.install([]);
    await holder.release();
    expect(result.code).toBe(4);
    expect(result.stderr).toContain(`port ${here.portBase + 1} is already in use: `);
    expect(result.stderr).toContain(`(pid ${process.pid})`);
    expect(result.stderr).toContain('ports: { api: N');
    expect(readdirSync(here.root)).toEqual([]);
  });

  it('rejects an outdated etcd before changing anything', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-old-etcd-'));
    writeFileSync(join(folder, 'etcd'), '#!/bin/sh\necho "etcd Version: 3.3.25"\n', { mode: 0o755 });
    const path = here.env['PATH'];
    here.env['PATH'] = `${folder}:${path}`;
    const result = await here.install([]);
    here.env['PATH'] = path;
    rmSync(folder, { recursive: true });
    expect(result.code).toBe(4);
    expect(result.stderr).toContain('etcd 3.3.25 is installed, but Skep requires 3.4 or later');
    expect(readdirSync(here.root)).toEqual([]);
  });

  it('--dry-run prints the planned changes without making them', async () => {
    const result = await here.install(['--dry-run', '--demo']);
    expect(result.code, result.stderr).toBe(0);
    expect(result.stdout).toContain(`would write ${here.root}/etc/skep/agent.yaml`);
    expect(result.stdout).toContain('Nothing was changed');
    expect(readdirSync(here.root)).toEqual([]);
  });

  it('rejects a concurrent run', async () => {
    const release = await holdLock(here.root);
    const result = await here.install([]);
    await release();
    expect(result.code).toBe(3);
    expect(result.stderr).toContain('another install.sh is running');
  });

  it('leaves nothing behind if the agent fails to start on first install', async () => {
    const broken = other();
    breakProgram(broken, "process.argv.includes('agent')");
    const result = await here.install([], join(broken, 'install.sh'));
    expect(result.code).toBe(9);
    expect(result.stderr).toMatch(/step 8\/8 "Waiting for the cluster" failed: the agent exited/);
    expect(result.stderr).toContain('broken on purpose');
    expect(readdirSync(here.root, { recursive: true })).toEqual([]);
    expect(here.processes()).toEqual([]);
  });

  longTest('leaves nothing behind when interrupted', async () => {
    const ended = await here.signalAt('==> 8/8', 'SIGINT', []);
    expect(ended.code).toBe(130);
    expect(ended.stderr).toContain('interrupted in step 8/8');
    expect(readdirSync(here.root, { recursive: true })).toEqual([]);
    expect(here.processes()).toEqual([]);
  });

  it('resumes after a killed run and runs the demo', async () => {
    const killed = await here.signalAt('==> 5/10', 'SIGKILL', ['--demo']);
    expect(killed.killedBy).toBe('SIGKILL');
    expect(here.release()).not.toBe('');
    const result = await here.install(['--demo']);
    expect(result.code, result.stdout + result.stderr).toBe(0);
    expect(result.stdout).toContain('resuming an interrupted installation');
    expect(result.stdout).toMatch(/hello +3\/3 +running/);
    expect(await pages()).toEqual(['Hello from hello/0', 'Hello from hello/1', 'Hello from hello/2']);
  });

  it('makes no changes on a second run', async () => {
    const before = { pid: here.agentPid(), containers: await here.containers(), files: files() };
    const result = await here.install(['--demo']);
    expect(result.code, result.stderr).toBe(0);
    expect(result.stdout).toContain('Nothing to do');
    expect({ pid: here.agentPid(), containers: await here.containers(), files: files() }).toEqual(before);
  });

  longTest('rolls back a broken program without interrupting the running agent', async () => {
    const broken = other();
    breakProgram(broken, 'true');
    const before = { pid: here.agentPid(), release: here.release() };
    const result = await here.install([], join(broken, 'install.sh'));
    expect(result.code).toBe(7);
    expect(result.stderr).toMatch(/step 4\/8 "Installing Skep and Node\.js" failed/);
    expect(result.stderr).toContain('broken on purpose');
    expect({ pid: here.agentPid(), release: here.release() }).toEqual(before);
  });

  it('rolls back to the previous release if the new agent does not start', async () => {
    const broken = other();
    breakProgram(broken, "process.argv.includes('agent')");
    const before = { containers: await here.containers(), release: here.release() };
    const result = await here.install([], join(broken, 'install.sh'));
    expect(result.code).toBe(9);
    expect(result.stderr).toContain('the agent exited');
    expect(result.stderr).toContain(`${before.release} is active again`);
    // The old agent announced its restart, and stopped only after extending its presence or failing to.
    const log = readFileSync(join(here.root, 'var/log/skep/agent.log'), 'utf8');
    const told =
      /agent\.restart_announced[^]*?"presence\.(?:registered|not_prolonged)[^]*?"agent\.stopped/.exec(log);
    expect(told, log).not.toBeNull();
    expect((await here.install([])).stdout).toContain('Nothing to do');
    expect({ containers: await here.containers(), release: here.release() }).toEqual(before);
  });

  it('an upgrade keeps containers running and preserves edited settings', async () => {
    const next = other();
    appendFileSync(join(next, 'src/cli/main.ts'), '// another release\n');
    appendFileSync(join(next, 'packaging/agent.yaml'), '# another template\n');
    const settings = join(here.root, 'etc/skep/agent.yaml');
    appendFileSync(settings, 'logLevel: warn\n');
    const containers = await here.containers();
    const before = here.agentPid();
    const result = await here.install([], join(next, 'install.sh'));
    expect(result.code, result.stdout + result.stderr).toBe(0);
    expect(here.agentPid()).not.toBe(before);
    expect(readFileSync(settings, 'utf8')).toContain('logLevel: warn');
    expect(readFileSync(`${settings}.new`, 'utf8')).toContain('# another template');
    expect(result.stdout).toContain(`${settings} was edited, so it was not overwritten`);
    expect(await here.containers()).toEqual(containers);
    expect((await here.install([], join(next, 'install.sh'))).stdout).toContain('Nothing to do');
  });

  longTest('restores the LRPs when reinstalled after an uninstall that kept the data', async () => {
    const removed = await here.install(['--uninstall', '--yes']);
    expect(removed.code, removed.stdout + removed.stderr).toBe(0);
    expect(await here.containers()).toEqual([]);
    const result = await here.install([]);
    expect(result.code, result.stdout + result.stderr).toBe(0);
    await eventually(async () => expect((await here.skep('ps')).stdout).toMatch(/hello +3\/3 +running/));
    expect(await pages()).toEqual(['Hello from hello/0', 'Hello from hello/1', 'Hello from hello/2']);
  });

  it('--uninstall --purge removes everything', async () => {
    expect((await here.containers()).length).toBe(3);
    const unasked = await here.install(['--uninstall', '--purge']);
    expect(unasked).toMatchObject({ code: 10 });
    expect(unasked.stderr).toContain('--yes');
    const result = await here.install(['--uninstall', '--purge', '--yes']);
    expect(result.code, result.stdout + result.stderr).toBe(0);
    expect(result.stdout).toContain('3 containers belonging to this cluster');
    expect(readdirSync(here.root, { recursive: true })).toEqual([]);
    expect(await here.containers()).toEqual([]);
    expect(here.processes()).toEqual([]);
    expect((await here.install(['--uninstall'])).stdout).toContain('nothing to do');
  });
});

/** Returns each hello instance's response, without the GUID. */
async function pages(): Promise<string[]> {
  const { stdout } = await here.skep('ps', 'hello');
  const addresses = stdout.match(/127\.[\d.]+:\d+/g) ?? [];
  const texts = await Promise.all(
    addresses.map(async (address) => {
      const response = await fetch(`http://${address}/`, { signal: AbortSignal.timeout(10_000) });
      return (await response.text()).replace(/ \(.*/s, '');
    }),
  );
  return texts.sort();
}

/** Lists the files that a second run could have written, with their mtimes. */
function files(): string[] {
  const list = execFileSync('find', [here.root, '-type', 'f', '-printf', '%p %T@\n'], { encoding: 'utf8' });
  return list
    .split('\n')
    .filter((line) => !/\/var\/(lib\/skep|log|lib\/skep-install)\//.test(line))
    .sort();
}

/** Holds the installer's lock as another run would. */
async function holdLock(root: string): Promise<() => Promise<unknown>> {
  const marker = join(root, 'locked');
  const ended = run(
    'flock',
    [root, 'sh', '-c', `touch ${marker}; while [ -e ${marker} ]; do sleep 0.1; done`],
    {
      deadlineMs: 30_000,
    },
  );
  await expect.poll(() => existsSync(marker)).toBe(true);
  return () => {
    rmSync(marker);
    return ended;
  };
}
