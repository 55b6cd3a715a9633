/** Tests invalid input and misconfigured hosts. Every error must explain the problem and the fix, and lose no data. */

import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Why } from '../../src/api/status/why-shapes.ts';
import { seededRng } from '../../src/base/core/rng.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import { etcdBbs } from '../../src/store/etcd/etcd-bbs.ts';
import { type CliResult, type E2eCluster, e2eCluster, run, testImage } from '../kit/e2e-cluster.ts';
import { longTest } from '../kit/long-run.ts';
import { freePorts } from '../kit/ports.ts';
import { skepProgram } from '../kit/program.ts';
import { dockerSocket, unixProxy } from '../kit/unix-proxy.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
let agent: LocalAgent;
const skep = (...args: string[]): Promise<CliResult> => cluster.skep(args);
const call = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 15_000 });
// As PID 1, `sleep` ignores SIGTERM.
const sleeper = ['--stop-grace', '0s', '--', 'sleep', '100000'];
const sleeping = { kind: 'run' as const, args: ['sleep', '100000'] };
const openStore = () => {
  const endpoint = `http://${agent.address}:${cluster.ports.etcdClient}`;
  return etcdBbs({ endpoints: [endpoint], clock: systemClock, log: silentLog, rng: seededRng(1) });
};

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 1, servers: 1 });
  agent = cluster.agents[0] as LocalAgent;
});
afterAll(() => cluster?.stop());

describe('CLI errors', () => {
  it.each([
    ['a name with illegal characters', ['run', 'we b', testImage], 2, /letters, digits/],
    ['a negative count', ['run', 'neg', testImage, '-n', '-3'], 2, /-3/],
    ['an absurd count', ['run', 'many', testImage, '-n', '99999999999'], 2, /100000|100,000/],
    ['a non-numeric count', ['scale', 'x', 'lots'], 2, /lots/],
    ['an invalid size', ['run', 'size', testImage, '-m', '12potatoes'], 2, /12potatoes/],
    ['scaling an unknown service', ['scale', 'nothing', '3'], 3, /nothing/],
    ['removing an unknown service', ['rm', 'nothing', '--yes'], 3, /nothing/],
    ['an unknown command', ['frobnicate'], 2, /frobnicate/],
    ['an unknown flag', ['ps', '--frob'], 2, /--frob/],
  ])('%s', async (_name, args, code, message) => {
    const result = await cluster.skep(args);
    expect(result.code, result.stderr).toBe(code);
    expect(result.stderr).toMatch(message);
    expect(result.stderr).not.toMatch(/at .*\.ts:\d+/);
  });

  it('rejects a duplicate name and leaves the existing service unchanged', async () => {
    expect((await skep('run', 'twice', testImage, '-n', '2', ...sleeper)).code).toBe(0);
    const again = await skep('run', 'twice', testImage, '-n', '5', ...sleeper);
    expect(again.code).toBe(4);
    expect(again.stderr).toMatch(/twice.*exists/s);
    const { desired } = await cluster.client().call('getLrp', { params: { guid: 'twice' } }, call());
    expect(desired.instances).toBe(2);
  });

  it('rejects an out-of-range index and lists the valid ones', async () => {
    const result = await skep('stop', 'twice/7');
    expect(result.code).toBe(3);
    expect(result.stderr).toMatch(/0.*1/s);
  });

  it('explains how to start the agent if it is not running', async () => {
    const [port] = await freePorts(1);
    const env = { ...process.env, SKEP_SERVER: `127.0.0.1:${port}` };
    const [program, ...args] = skepProgram;
    const result = await run(program, [...args, 'ps'], { env, deadlineMs: 30_000 });
    expect(result.code).toBe(7);
    expect(result.stderr).toMatch(/skep agent|systemctl start skep/);
  });
});

describe('failure diagnostics', () => {
  it('skep run fails if the container exits immediately', async () => {
    const result = await skep('run', 'exits', testImage, '--', 'sh', '-c', 'echo no config; exit 9');
    expect(result.code, result.stdout).toBe(1);
    expect(result.stderr).toMatch(/exits\/0 crashed 3 times: exit 9: no config/);
    expect((await skep('rm', 'exits', '--yes')).code).toBe(0);
  });

  it('[diego 198] accepts an LRP that needs more memory than any cell has, and names the closest cell', async () => {
    const result = await skep('run', 'huge', testImage, '-m', '900000', '--timeout', '20s', ...sleeper);
    expect(result.code, result.stderr).toBe(5);
    expect(result.stderr + result.stdout).toMatch(/insufficient resources: memory/);
    const why = await skep('why', 'huge');
    expect(why.stdout).toMatch(/insufficient resources: memory/);
    expect(why.stdout).toMatch(/cell-1/);
    expect((await skep('rm', 'huge', '--yes')).code).toBe(0);
  });

  it('[diego 199, 211, 222] reports why an image cannot be pulled', async () => {
    await cluster
      .client()
      .call('desireLrp', { body: { guid: 'noimage', image: '127.0.0.1:1/none:1' } }, call());
    await eventually('the reason is shown', async () => {
      const why = await skep('why', 'noimage');
      expect(why.stdout).toMatch(/failed to create container: .*127\.0\.0\.1:1\/none:1/);
      expect(why.stdout).toMatch(/refused|connect/i);
    });
    expect((await skep('rm', 'noimage', '--yes')).code).toBe(0);
  });

  it("shows a failing check's output while the instance is starting", async () => {
    const check = { kind: 'command' as const, args: ['sh', '-c', 'echo no database; exit 1'] };
    const body = { guid: 'unready', image: testImage, checks: [check], startTimeoutMs: 600_000 };
    const action = { kind: 'run' as const, args: ['sleep', '100000'] };
    await cluster.client().call('desireLrp', { body: { ...body, action } }, call());
    await eventually('the cell tells it', async () => {
      const why = await skep('why', 'unready/0');
      expect(why.stdout).toMatch(
        /has not passed cmd:sh -c .* yet, failed \d+ times, last output: .*no database/,
      );
    });
    await eventually('programs are told it too', async () => {
      const { instances } = JSON.parse((await skep('why', 'unready', '-o', 'json')).stdout) as Why;
      expect(instances[0]).toMatchObject({
        actual: { state: 'CLAIMED', crashCount: 0 },
        doing: { phase: 'checking', checks: [{ purpose: 'liveness' }] },
      });
    });
    expect((await skep('rm', 'unready', '--yes')).code).toBe(0);
  });

  it('shows when a stalled image pull started', async () => {
    const sockets = new Set<Socket>();
    const registry = createServer((socket) => sockets.add(socket));
    await new Promise<void>((resolve) => registry.listen(0, '127.0.0.1', resolve));
    try {
      const image = `127.0.0.1:${(registry.address() as AddressInfo).port}/slow:1`;
      await cluster.client().call('desireLrp', { body: { guid: 'pulled', image } }, call());
      await eventually('the cell tells it', async () => {
        expect((await skep('why', 'pulled')).stdout).toContain(
          `the host has been pulling image ${image} since `,
        );
      });
      expect((await skep('rm', 'pulled', '--yes')).code).toBe(0);
    } finally {
      for (const socket of sockets) socket.destroy();
      registry.close();
    }
  });

  it('exec into a crashed instance reports the crash and its exit status', async () => {
    const action = { kind: 'run' as const, args: ['sh', '-c', 'echo broken config; exit 17'] };
    await cluster.client().call('desireLrp', { body: { guid: 'crashy', image: testImage, action } }, call());
    // This takes three container starts, on an engine that may be busy.
    await eventually('it is CRASHED', async () => {
      const { rows } = await cluster.client().call('listInstances', { query: { guid: 'crashy' } }, call());
      expect(rows[0]).toMatchObject({ state: 'CRASHED', crashCount: 3 });
      expect(rows[0]?.crashReason).toMatch(/Exited with status 17[\s\S]*broken config/);
    });
    const result = await skep('exec', 'crashy/0', '--', 'true');
    expect(result.code).not.toBe(0);
    expect(result.stderr).toMatch(/is not running: it crashed/);
    expect(result.stderr).toMatch(/17/);
    expect((await skep('rm', 'crashy', '--yes')).code).toBe(0);
  });

  longTest('a stored record that the engine rejects fails in isolation and can be removed', async () => {
    const { pid } = agent.process ?? {};
    const body = { guid: 'stored', image: testImage, instances: 0, action: sleeping };
    await cluster.client().call('desireLrp', { body }, call());
    const bbs = openStore();
    const stored = (await bbs.read(['/skep/v1/desired/stored'], call())).records[0]?.value ?? '{}';
    // Invalid values that earlier releases accepted.
    const odd = {
      url: { image: 'http://127.0.0.1:1/x:1' },
      path: { image: 'x/../../info' },
      zero: { env: [{ name: 'A', value: 'x\0y' }] },
      half: { labels: { half: '\ud800' }, action: { ...sleeping, dir: '/\ud800\0' } },
    };
    const puts = Object.entries(odd).map(([guid, change]) => ({
      key: `/skep/v1/desired/${guid}`,
      value: JSON.stringify({ ...JSON.parse(stored), guid, instances: 1, ...change }),
    }));
    await bbs.commit([{ compare: [], puts }], call());
    bbs.close();
    for (const guid of Object.keys(odd)) {
      await eventually(`${guid} has crashed`, async () => {
        expect((await skep('why', guid)).stdout).toMatch(/failed to (create|run) container/);
      });
      expect((await skep('rm', guid, '--yes')).code).toBe(0);
    }
    expect((await skep('run', 'beside', testImage, ...sleeper)).code).toBe(0);
    for (const name of ['stored', 'beside']) expect((await skep('rm', name, '--yes')).code).toBe(0);
    expect(agent.process).toMatchObject({ pid, exitCode: null });
  });

  it('skips and reports a corrupt record without affecting its containers or other services', async () => {
    expect((await skep('run', 'spoiled', testImage, ...sleeper)).code).toBe(0);
    const bbs = openStore();
    const key = '/skep/v1/desired/spoiled';
    const write = (value: string) => bbs.commit([{ compare: [], puts: [{ key, value }] }], call());
    const before = (await bbs.read([key], call())).records[0]?.value ?? '';
    await write('{"v":1,"instances":"many"}');
    expect((await skep('run', 'healthy', testImage, ...sleeper)).code).toBe(0);
    const status = await skep('status');
    expect(status.stdout).toContain(key);
    const running = (await cluster.containers()).filter((one) => one.instance === 'spoiled/0');
    expect(running).toHaveLength(1);
    await write(before);
    bbs.close();
    await eventually('it counts again', async () => {
      expect((await skep('status')).stdout).not.toContain(key);
    });
    expect((await cluster.containers()).filter((one) => one.instance === 'spoiled/0')).toEqual(running);
    for (const name of ['spoiled', 'healthy']) expect((await skep('rm', name, '--yes')).code).toBe(0);
  });
});

describe('an agent refuses to start', () => {
  let folder: string;
  let ports: number[];
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skep-bad-'));
    ports = await freePorts(3);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  function agentWith(settings: string, asUser?: string): Promise<CliResult> {
    const file = join(folder, 'agent.yaml');
    const [api, client, peer] = ports;
    const given = `ports: {api: ${api}, etcdClient: ${client}, etcdPeer: ${peer}}\nsocket: ${folder}/s.sock\n`;
    writeFileSync(file, `name: bad\n${given}${settings}`);
    const user = asUser === undefined ? [] : ['setpriv', '--reuid', asUser, '--clear-groups'];
    const [program, ...args] = [...user, ...skepProgram, 'agent', '--config', file];
    return run(program, args, { deadlineMs: 90_000 });
  }

  it('if another agent is using the data directory', async () => {
    const result = await agentWith(`dataDir: ${agent.folder}/data\n`);
    expect(result.code).not.toBe(0);
    expect(result.stderr).toMatch(/is already in use by another agent/);
    expect(result.stderr).toContain(String(agent.process?.pid));
  });

  it('if the data directory is not writable', async () => {
    const sealed = join(folder, 'sealed');
    mkdirSync(sealed, { mode: 0o500 });
    chmodSync(folder, 0o755);
    const result = await agentWith(`dataDir: ${sealed}/data\n`, '65534');
    expect(result.code).toBe(2);
    expect(result.stderr).toMatch(/sealed\/data: EACCES/);
    expect(result.stderr).toMatch(/--data-dir/);
  });

  it('if a port is in use, and names the port', async () => {
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(ports[1], '127.0.0.1', resolve));
    const result = await agentWith(`dataDir: ${folder}/data\n`);
    taken.close();
    expect(result.code).not.toBe(0);
    expect(result.stderr).toContain(String(ports[1]));
    expect(result.stderr).toMatch(/in use/);
  });

  it('with an invalid setting, and reports the file, line, field and reason', async () => {
    const result = await agentWith(`dataDir: ${folder}/data\ncell:\n  containers: -4\n`);
    expect(result.code).toBe(2);
    expect(result.stderr).toMatch(/agent\.yaml:6: cell\.containers: must be at least 1 \(got -4\)/);
  });
});

describe('Docker', () => {
  it('[diego 203-204, 224] a cell joins while Docker is down, reports it and recovers when Docker starts', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-nodocker-'));
    const engine = unixProxy(join(folder, 'docker.sock'), dockerSocket());
    const other = await e2eCluster({
      cells: 1,
      servers: 1,
      settings: { dockerHost: `unix://${engine.path}` },
    });
    const engineDown = async (): Promise<number> =>
      (await other.client().call('status', {}, call())).cells.engineDown;
    try {
      await other.client().call('desireLrp', { body: lrp('waits') }, call());
      await eventually('the reason is shown', async () => {
        expect((await other.skep(['status'])).stdout).toMatch(/cell-1/);
        expect((await other.skep(['why', 'waits'])).stdout).toMatch(/engine|Docker/i);
      });
      await engine.open();
      await eventually('it runs', async () => expect(await stateOf(other, 'waits')).toBe('RUNNING'));
      const before = await other.containers();
      await engine.close();
      await eventually('the cell is seen without its engine', async () => expect(await engineDown()).toBe(1));
      expect(await stateOf(other, 'waits')).toBe('RUNNING');
      await engine.open();
      await eventually('the engine is back', async () => expect(await engineDown()).toBe(0));
      expect(await other.containers()).toEqual(before);
    } finally {
      await engine.close();
      await other.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

const lrp = (guid: string) => ({
  guid,
  image: testImage,
  memoryMb: 16,
  action: { kind: 'run' as const, args: ['sleep', '100000'] },
});

async function stateOf(from: E2eCluster, guid: string): Promise<string | undefined> {
  return (await from.client().call('listInstances', { query: { guid } }, call())).rows[0]?.state;
}
