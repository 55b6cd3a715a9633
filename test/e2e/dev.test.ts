/** Tests `skep dev` in a terminal: startup, CLI use and cleanup on Ctrl-C. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { ensureTestImage } from '../kit/cells/docker.ts';
import { run, testImage } from '../kit/e2e-cluster.ts';
import { portsInARow } from '../kit/ports.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal, type TestTerminal } from '../kit/tui/pty.ts';

let terminal: TestTerminal | undefined;
afterEach(() => terminal?.close());

function dev(port: number): TestTerminal {
  terminal = openTerminal([...skepProgram, 'dev', '--cells', '1', '--port', String(port)], {
    columns: 120,
    rows: 40,
  });
  return terminal;
}

const folderOf = (from: TestTerminal): string => /data in (\/\S+)/.exec(from.output())?.[1] ?? '';

/** Returns the command lines of local processes that mention the directory. */
function processesOf(folder: string): string[] {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return all.map(commandLine).filter((line) => line.includes(folder));
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}

async function expectNothingLeft(folder: string): Promise<void> {
  expect(folder).toMatch(/skep-dev-/);
  expect(existsSync(folder)).toBe(false);
  expect(processesOf(folder)).toEqual([]);
}

describe('skep dev', () => {
  it('runs a cluster until Ctrl-C and cleans up, even if it is pressed repeatedly', async () => {
    await ensureTestImage();
    const port = await portsInARow();
    const shown = dev(port);
    await shown.untilScreen(/Ready: cell-1 127\.0\.0\.1:\d+[\s\S]*export SKEP_SERVER=127\.0\.0\.1:\d+/);
    const [command, ...program] = skepProgram;
    const skep = (...args: string[]) =>
      run(command, [...program, ...args], {
        env: { ...process.env, SKEP_SERVER: `127.0.0.1:${port}` },
        deadlineMs: 60_000,
      });
    const started = await skep('run', 'web', testImage, '-n', '2', '-m', '32', '--', 'sleep', '100000');
    expect(started, started.stderr).toMatchObject({ code: 0 });
    const { clusterId } = JSON.parse((await skep('status', '-o', 'json')).stdout) as { clusterId: string };
    const containers = async () => {
      const label = `label=skep.cluster=${clusterId}`;
      const listed = await run('docker', ['ps', '-aq', '--filter', label], { deadlineMs: 20_000 });
      return listed.stdout.split('\n').filter(Boolean);
    };
    expect(await containers()).toHaveLength(2);
    const folder = folderOf(shown);
    expect(processesOf(folder).length).toBeGreaterThanOrEqual(2);
    shown.type('\u0003');
    await shown.untilScreen(/Stopping/);
    shown.type('\u0003');
    expect(await shown.ended).toBe(0);
    expect(await containers()).toEqual([]);
    await expectNothingLeft(folder);
  });

  it('stops on Ctrl-C during startup', async () => {
    const shown = dev(await portsInARow());
    await shown.untilScreen(/Starting 1 agent /);
    shown.type('\u0003');
    expect(await shown.ended).toBe(0);
    await expectNothingLeft(folderOf(shown));
  });

  it('exits and stops etcd when its last agent dies', async () => {
    const shown = dev(await portsInARow());
    await shown.untilScreen(/Ready: cell-1/);
    const folder = folderOf(shown);
    process.kill(Number(readFileSync(`${folder}/cell-1/data/agent.pid`, 'utf8')), 'SIGKILL');
    expect(await shown.ended).toBe(1);
    expect(shown.output()).toMatch(/all agents have exited; last output from cell-1:/);
    await expectNothingLeft(folder);
  });

  it('reports a port in use and cleans up', async () => {
    const port = await portsInARow();
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(port, '127.0.0.1', resolve));
    const shown = dev(port);
    expect(await shown.ended).toBe(1);
    taken.close();
    expect(shown.output()).toContain(`port ${port} on 127.0.0.1 is in use`);
    await expectNothingLeft(folderOf(shown));
  });
});
