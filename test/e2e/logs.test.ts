/**
 * Tests `logs` as instances crash, move and scale, and the variables an instance receives. The tests share one server
 * and two cells, but not their LRPs.
 */
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import { type CliChild, startCli } from '../kit/cli/cli-child.ts';
import { type E2eCluster, e2eCluster, run as runProgram, testImage } from '../kit/e2e-cluster.ts';
import { longTest } from '../kit/long-run.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal } from '../kit/tui/pty.ts';
import { smallDisk } from '../kit/volumes/small-disk.ts';
import { eventually } from '../kit/wait.ts';

let cluster: E2eCluster;
let server: LocalAgent;
const children: CliChild[] = [];
const call = () => ({ signal: AbortSignal.timeout(20_000), deadlineMs: 15_000 });
const quits = 'trap "exit 0" TERM';
const counts = `${quits}; i=0; while :; do i=$((i+1)); echo "line $i"; sleep 0.2; done`;

beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1 });
  server = cluster.agents[0] as LocalAgent;
});
afterEach(async () => {
  for (const child of children.splice(0)) await child.kill();
});
afterAll(() => cluster?.stop());

async function run(name: string, script: string, ...flags: string[]): Promise<void> {
  const args = ['run', name, testImage, '-m', '32', '--stop-grace', '1s', ...flags, '--', 'sh', '-c', script];
  const result = await cluster.skep(args);
  expect(result, result.stderr).toMatchObject({ code: 0 });
}

async function logs(...args: string[]): Promise<string[]> {
  const result = await cluster.skep(['logs', ...args]);
  expect(result, result.stderr).toMatchObject({ code: 0 });
  return result.stdout.split('\n').filter(Boolean);
}

function follow(...args: string[]): CliChild {
  const child = startCli(server.api, ['logs', '-f', ...args]);
  children.push(child);
  return child;
}

const remove = async (name: string) => expect((await cluster.skep(['rm', name, '--yes'])).code).toBe(0);

const instances = async (guid: string) =>
  (await cluster.client().call('listInstances', { query: { guid } }, call())).rows;

describe('logs', () => {
  const script = `${quits}; for i in 1 2 3 4 5; do echo "out $i"; done; echo "wrong one" >&2
    printf 'a\\033]0;owned\\007b \\033[31mred\\033[0m\\n'; sleep 100000 & wait`;
  beforeAll(() => run('plain', script, '-n', '2'));
  afterAll(() => remove('plain'));

  it("shows each instance's last lines, prefixed with their source", async () => {
    await eventually('all has been written', async () => expect(await logs('plain')).toHaveLength(14));
    const lines = await logs('plain', '-n', '3');
    expect(lines).toHaveLength(6);
    for (const line of lines) expect(line).toMatch(/^plain\/[01] cell-[12] \| /);
    expect(await logs('plain/1', '--no-prefix', '--stream', 'out', '--grep', '^out')).toEqual(
      [1, 2, 3, 4, 5].map((i) => `out ${i}`),
    );
  });

  it('filters by stream, text and time', async () => {
    expect(await logs('plain/0', '--no-prefix', '--stream', 'err')).toEqual(['wrong one']);
    expect(await logs('plain/0', '--no-prefix', '--grep', 'out [24]')).toEqual(['out 2', 'out 4']);
    expect(await logs('plain', '--since', '1h')).toHaveLength(14);
    const after = new Date(Date.now() + 60_000).toISOString();
    expect(await logs('plain', '--since', after)).toEqual([]);
  });

  it('outputs JSON lines', async () => {
    const [first] = await logs('plain/0', '-o', 'jsonl', '--grep', 'wrong');
    expect(JSON.parse(first ?? '')).toEqual({
      at: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
      name: 'plain/0',
      cell: expect.stringMatching(/^cell-[12]$/),
      id: expect.any(String),
      definition: 1,
      stream: 'stderr',
      text: 'wrong one',
    });
  });

  it('escapes control sequences unless --raw is set', async () => {
    expect(await logs('plain/0', '--no-prefix', '--grep', 'red')).toEqual(['a^[]0;owned^Gb red']);
    const raw = await cluster.skep(['logs', 'plain/0', '--no-prefix', '--raw', '--grep', 'red']);
    expect(raw.stdout).toBe('a\u001b]0;owned\u0007b \u001b[31mred\u001b[0m\n');
  });

  it('rejects unknown targets and lists the valid indexes', async () => {
    const index = await cluster.skep(['logs', 'plain/9']);
    expect(index.code).toBe(3);
    expect(index.stderr).toMatch(/plain\/9 does not exist[\s\S]*0, 1/);
    expect((await cluster.skep(['logs', 'nothing'])).code).toBe(3);
    expect((await cluster.skep(['logs', 'plain', '--grep', '('])).code).toBe(2);
  });
});

describe('logs of a crashed instance', () => {
  it("--previous shows the previous container's output", async () => {
    const script = `${quits}; echo "started $INSTANCE_GUID"; sleep 1; [ -e /nothing ] || { sleep 1; echo dying; exit 3; }`;
    await cluster.client().call(
      'desireLrp',
      {
        body: {
          guid: 'dies',
          image: testImage,
          memoryMb: 32,
          action: { kind: 'run', args: ['sh', '-c', script] },
        },
      },
      call(),
    );
    await eventually('it has crashed for good', async () =>
      expect((await instances('dies'))[0]).toMatchObject({ state: 'CRASHED', crashCount: 3 }),
    );
    const [started, ...rest] = await logs('dies', '--previous', '--no-prefix');
    expect(started).toMatch(/^started \S+$/);
    expect(rest).toEqual(['dying']);
    await remove('dies');
  });
});

longTest(
  'a full log disk does not block updates, is reported by status and doctor, and leaves a gap in the log',
  async () => {
    const disk = smallDisk(16);
    onTestFinished(() => disk.close());
    const own = await e2eCluster({ cells: 1, servers: 1, elsewhere: { 'cell-1/data/logs': disk.path } });
    onTestFinished(() => own.stop());
    const said = async (line: string, ...rest: string[]): Promise<string> => {
      const { stdout, stderr } = await own.skep([...line.split(' '), ...rest], { deadlineMs: 90_000 });
      return stdout + stderr;
    };
    const shows = (line: string, text: string) =>
      eventually(`${line} says ${text}`, async () => expect(await said(line)).toContain(text));
    disk.fill();
    await said(
      `run web ${testImage} -m 32 -- sh -c`,
      `${quits}; seq 50000; echo round $ROUND; sleep 1d & wait`,
    );
    for (const line of ['status', 'doctor']) await shows(line, 'cannot store container logs');
    expect(await said('update web -e ROUND=2 --healthy-for 1s --watch-for 1s --yes')).toContain(
      'running version 2',
    );
    await eventually('the old one is gone', async () =>
      expect(await own.containers({ all: true })).toHaveLength(1),
    );
    disk.free();
    await shows('logs web --since 1h --grep round', 'round 2');
    await shows('logs web --since 1h --grep round', 'the host could not write the lines');
    await eventually('it is over', async () => expect(await said('status')).not.toContain('cannot store'));
  },
);

describe('logs -f', () => {
  longTest('continues without gaps or duplicates when the agent restarts', async () => {
    await run('steady', counts, '--constraint', 'node.hostname==cell-2');
    const child = follow('steady', '-n', 'all', '--no-prefix');
    const seen = (): string[] => child.stdout().split('\n').slice(0, -1);
    await eventually('it follows', async () => expect(seen()).not.toEqual([]));
    const agent = cluster.agentNamed('cell-2');
    await cluster.kill(agent, 'SIGTERM');
    const before = seen().length;
    cluster.start(agent);
    await eventually('it continues', async () => expect(seen().length).toBeGreaterThan(before + 10));
    expect(seen()).toEqual(seen().map((_, at) => `line ${at + 1}`));
    expect(child.stderr()).not.toContain('ended');
    await remove('steady');
  });

  it('agrees with the stored log about what a rate limit drops', async () => {
    await run('loud', `${quits}; seq 2000; sleep 1.1; echo calm; sleep 100000 & wait`, '--log-lines', '5');
    const child = follow('loud', '--no-prefix');
    await eventually('it has followed', async () => expect(child.stdout()).toContain('calm'));
    await remove('loud');
    const stored = await cluster.skep(['logs', 'loud', '--no-prefix', '-n', 'all']);
    const numbers = (text: string) => text.split('\n').filter((line) => /^\d+$/.test(line));
    expect(numbers(stored.stdout)).toEqual(numbers(child.stdout()));
    expect(numbers(stored.stdout).slice(0, 1)).toEqual(['1']);
    expect(numbers(stored.stdout).length).toBeLessThan(100);
    for (const { stdout, stderr } of [stored, { stdout: child.stdout(), stderr: child.stderr() }])
      expect(stdout + stderr).toContain('exceeded log rate limit (5 log-lines/sec)');
  });

  it('reports a crash, picks up new instances and exits on Ctrl-C', async () => {
    await run('busy', counts, '-n', '2');
    const child = follow('busy', '-n', '1');
    await child.until(/^busy\/0 cell-[12] \| line \d+$/m);
    await child.until(/^busy\/1 cell-[12] \| line \d+$/m);
    const [victim] = (await cluster.containers()).filter((one) => one.instance === 'busy/0');
    await runProgram('docker', ['kill', victim?.id ?? ''], { deadlineMs: 20_000 });
    await child.until(/^-- busy\/0 exit 137 after \S+ on cell-[12] --$/m);
    await child.until(/^-- new instance: busy\/0 on cell-[12] --$/m);
    await eventually('the new one counts from 1', async () =>
      expect(child.stdout().match(/^busy\/0 cell-[12] \| line 1$/gm)).toHaveLength(1),
    );
    expect((await cluster.skep(['scale', 'busy', '3'])).code).toBe(0);
    await child.until(/^-- new instance: busy\/2 on cell-[12] --$/m);
    await child.until(/^busy\/2 cell-[12] \| line 1$/m);
    expect((await cluster.skep(['scale', 'busy', '1'])).code).toBe(0);
    await child.until(/^-- busy\/2 stopped \(.+\) after \S+ on cell-[12] --$/m);
    child.process.kill('SIGINT');
    expect(await child.ended).toBe(130);
    await remove('busy');
  });

  it('reconnects after its server dies, without losing or repeating lines', async () => {
    await run('steady', counts, '-n', '2');
    const child = follow('steady', '-n', 'all');
    await child.until(/^steady\/0 .* line [5-9]$/m);
    await cluster.kill(server, 'SIGKILL');
    await child.until(/^-- .*retrying --$/m);
    cluster.start(server);
    await child.until(/^-- reconnected --$/m);
    const numbers = (index: number) =>
      [...child.stdout().matchAll(new RegExp(`^steady/${index} .* line (\\d+)$`, 'gm'))].map((match) =>
        Number(match[1]),
      );
    const seen = [numbers(0).length, numbers(1).length];
    await eventually('both continue', async () => {
      for (const index of [0, 1]) expect(numbers(index).length).toBeGreaterThan((seen[index] ?? 0) + 10);
    });
    for (const index of [0, 1]) expect(numbers(index)).toEqual(numbers(index).map((_, i) => i + 1));
    await remove('steady');
  });
});

describe('stored logs', () => {
  it('span an update and a removal, on the command line and in the terminal UI', async () => {
    const script = `${quits}; seq 3000 | sed "s/^/$WORD /"
      printf 'odd \\377\\033]0;owned\\007\\n'; sleep 100000 & wait`;
    await run('moves', script, '-e', 'WORD=first');
    const updated = await cluster.skep(['update', 'moves', '-e', 'WORD=second', '--watch-for', '0', '-y']);
    expect(updated, updated.stderr).toMatchObject({ code: 0 });
    await remove('moves');
    const written = ['first', 'second'].flatMap((word) => [
      ...Array.from({ length: 3_000 }, (_, at) => `${word} ${at + 1}`),
      'odd \ufffd^[]0;owned^G',
    ]);
    expect(await logs('moves', '-n', 'all', '--no-prefix')).toEqual(written);
    expect(await logs('moves', '--definition', '1', '--grep', ' 77$', '--no-prefix')).toEqual(['first 77']);

    const ui = openTerminal([...skepProgram, 'ui'], {
      columns: 80,
      rows: 24,
      env: { SKEP_SERVER: server.api },
    });
    onTestFinished(() => ui.close());
    await ui.untilScreen(/cells/);
    ui.type(':logs moves\r');
    await ui.untilScreen(/second 3000/);
    ui.type('g');
    await ui.untilScreen(/PAUSED[^]*second 1002/);
    await eventually('it scrolls to the first line', async () => {
      ui.type('g');
      expect(await ui.screen()).toMatch(/first 1$/m);
    });
    ui.type('G/first 77$\r');
    await ui.untilScreen(/first 77$/m);
    expect(ui.output()).not.toContain('\u001b]0;owned');
  });
});

describe("an instance's environment", () => {
  it('[diego 180, 185] includes its index, its GUID and a reachable address', async () => {
    const script = `${quits}; env > /www/env.txt; httpd -p 8080 -h /www; sleep 100000 & wait`;
    await run('served', script, '-n', '2', '-p', '8080', '--check', 'http:8080/env.txt');
    for (const row of await instances('served')) {
      const shown = await cluster.skep([
        'exec',
        `served/${row.index}`,
        '--',
        'sh',
        '-c',
        'echo $CF_INSTANCE_ADDR',
      ]);
      const address = shown.stdout.trim();
      const text = await (await fetch(`http://${address}/env.txt`)).text();
      const told = Object.fromEntries(text.split('\n').map((line) => line.split(/=(.*)/s).slice(0, 2)));
      const port = row.netInfo?.ports[0];
      expect(told).toMatchObject({
        CF_INSTANCE_ADDR: address,
        CF_INSTANCE_IP: row.netInfo?.address,
        CF_INSTANCE_PORT: String(port?.hostPort),
        CF_INSTANCE_PORTS: JSON.stringify([{ external: port?.hostPort, internal: 8080 }]),
        INSTANCE_INDEX: String(row.index),
        CF_INSTANCE_INDEX: String(row.index),
        INSTANCE_GUID: row.instanceGuid,
        CF_INSTANCE_GUID: row.instanceGuid,
      });
      expect(address).toBe(`${row.netInfo?.address}:${port?.hostPort}`);
    }
    await remove('served');
  });
});
