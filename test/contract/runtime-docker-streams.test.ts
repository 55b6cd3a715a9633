/** Tests logs, exec and attach on real containers through the Docker adapter. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import type { ExecOptions, LogLine, LogOptions, ProcessStream, Runtime } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers, notOn } from '../kit/cells/docker.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

const dockerTest = test.skipIf(because(notOn('podman')));
const notPodman4 = test.skipIf(because(notOn('podman-4')));
const { signal } = new AbortController();
const runtime: Runtime = dockerRuntime({ clock: systemClock, log: silentLog });
let containers: Containers;
/** A container that runs for the whole suite. */
let idle: string;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
  idle = await containers.run(['sleep', '3600']);
});
afterAll(() => containers.removeAll());

const sh = (script: string): string[] => ['sh', '-c', script];

async function linesOf(id: string, options: Partial<LogOptions> = {}): Promise<LogLine[]> {
  const lines: LogLine[] = [];
  for await (const line of runtime.logs(id, { follow: false, signal, ...options })) lines.push(line);
  return lines;
}

const textsOf = async (id: string, options?: Partial<LogOptions>): Promise<string[]> =>
  (await linesOf(id, options)).map(({ text }) => text);

describe('logs', () => {
  test("[diego 333] record each line's stream and timestamp", async () => {
    const before = Date.now();
    const id = await containers.run(sh('echo out; echo err >&2; printf "no newline"'));
    await containers.exited(id);
    const lines = await linesOf(id);
    expect(lines.map(({ stream, text }) => `${stream}: ${text}`).toSorted()).toEqual([
      'stderr: err',
      'stdout: no newline',
      'stdout: out',
    ]);
    for (const { at } of lines) {
      expect(at).toBeGreaterThanOrEqual(before - 1_000);
      expect(at).toBeLessThanOrEqual(Date.now() + 1_000);
    }
  });

  test('[diego 334] rejoin lines that the engine split, and split very long ones', async () => {
    const id = await containers.run(
      sh('head -c 50000 /dev/zero | tr "\\0" x; echo; head -c 130000 /dev/zero | tr "\\0" y; echo; echo end'),
    );
    await containers.exited(id);
    const texts = await textsOf(id);
    expect(texts.map((text) => text.length)).toEqual([50_000, 61_440, 61_440, 7_120, 3]);
    expect(new Set(texts[0])).toEqual(new Set('x'));
  });

  test('show only the tail', async () => {
    const id = await containers.run(sh('seq 1 50'));
    await containers.exited(id);
    expect(await textsOf(id, { tail: 3 })).toEqual(['48', '49', '50']);
    expect(await textsOf(id, { tail: 0 })).toEqual([]);
    expect(await textsOf(id, { tail: 100 })).toHaveLength(50);
  });

  notPodman4('tail returns complete lines of any length', async () => {
    const id = await containers.run(
      sh(
        'echo first; head -c 17000 /dev/zero | tr "\\0" x; echo; head -c 50000 /dev/zero | tr "\\0" y; echo',
      ),
    );
    await containers.exited(id);
    const lengthsOf = async (options: Partial<LogOptions>) =>
      (await textsOf(id, options)).map((text) => text.length);
    for (const follow of [false, true]) {
      expect(await lengthsOf({ tail: 1, follow })).toEqual([50_000]);
      expect(await lengthsOf({ tail: 2, follow })).toEqual([17_000, 50_000]);
      expect(await lengthsOf({ tail: 9, follow })).toEqual([5, 17_000, 50_000]);
    }
  });

  // docs/reference/installer.md lists this and Podman's other differences.
  dockerTest('return the lines since a given millisecond', async () => {
    const id = await containers.run(sh('for i in 1 2 3 4 5; do echo $i; sleep 0.02; done'));
    await containers.exited(id);
    const all = await linesOf(id);
    const since = all[2]!.at;
    expect(await textsOf(id, { since })).toEqual(['3', '4', '5']);
    expect(await textsOf(id, { since: since + 600_000 })).toEqual([]);
  });

  test('follow until the container ends', async () => {
    const id = await containers.run(sh('echo one; while [ ! -e /tmp/go ]; do sleep 0.02; done; echo two'));
    const texts: string[] = [];
    for await (const { text } of runtime.logs(id, { follow: true, signal })) {
      texts.push(text);
      if (text === 'one') await statusOf(await exec(id, ['touch', '/tmp/go']));
    }
    expect(texts).toEqual(['one', 'two']);
  });

  dockerTest('follow heavy output across rotated files without duplicates, and mark gaps', async () => {
    const flood =
      'for i in 0 1 2 3 4 5 6 7; do awk -v i=$i "BEGIN { for (n = i * 40000; n < (i + 1) * 40000; n++) printf \\"%d %0150d\\n\\", n, 0 }"; sleep 0.3; done';
    const id = await containers.run(sh(flood));
    const wrong: string[] = [];
    let [before, gaps] = [-1, 0];
    for await (const { text, isAfterGap = false } of runtime.logs(id, { follow: true, signal })) {
      const line = Number.parseInt(text, 10);
      if (isAfterGap ? line <= before + 1 : line !== before + 1) wrong.push(`${before} then ${line}`);
      if (isAfterGap) gaps += 1;
      before = line;
      // Read more slowly than the workload writes.
      if (line % 1_000 === 0) await systemClock.sleep(gaps === 0 ? 60 : 1, signal);
    }
    expect(wrong).toEqual([]);
    expect(before).toBe(319_999);
    expect(gaps).toBeGreaterThan(0);
  });

  dockerTest('mark a gap that comes soon after a long idle period', async () => {
    // 5,000 lines of 1 KB fill the buffers and half a log file.
    const script = `
      write() { awk -v i=$1 'BEGIN { for (n = i * 5000; n < (i + 1) * 5000; n++) printf "%d %01000d\\n", n, 0 }'; }
      write 0; sleep 3
      for i in 1 2 3 4 5 6 7; do write $i; sleep 0.1; done
      touch /tmp/written; sleep 3600`;
    const id = await containers.run(
      sh(`while [ ! -e /tmp/go ]; do echo waiting; sleep 0.1; done; ${script}`),
    );
    const skipped: number[] = [];
    const marked: number[] = [];
    let before = -1;

    for await (const { text, isAfterGap } of runtime.logs(id, { follow: true, signal })) {
      if (text === 'waiting') {
        await statusOf(await exec(id, sh('touch /tmp/go; until [ -e /tmp/written ]; do sleep 0.1; done')));
        continue;
      }
      const line = Number.parseInt(text, 10);
      if (line !== before + 1) skipped.push(line);
      if (isAfterGap) marked.push(line);
      before = line;
      if (line === 39_999) break;
    }

    expect(skipped).not.toEqual([]);
    expect(marked).toEqual(skipped);
  });

  test('following a silent container ends quietly when the signal aborts', async () => {
    const stop = new AbortController();
    const reading = textsOf(idle, { follow: true, signal: stop.signal });
    const first = await Promise.race([reading, systemClock.sleep(100, signal).then(() => 'still reading')]);
    expect(first).toBe('still reading');
    stop.abort(new Error('enough'));
    expect(await reading).toEqual([]);
  });

  test('fail for a container that does not exist', async () => {
    await expect(linesOf('0123456789abcdef')).rejects.toMatchObject({ code: 'ResourceNotFound' });
  });
});

function exec(
  id: string,
  args: readonly string[],
  options: Partial<ExecOptions> = {},
): Promise<ProcessStream> {
  return runtime.exec(id, { args, tty: false, stdin: false, signal, ...options });
}

async function outputOf(process: ProcessStream): Promise<{ stdout: string; stderr: string }> {
  const text = { stdout: '', stderr: '' };
  for await (const { stream, data } of process.output) text[stream] += Buffer.from(data).toString();
  return text;
}

async function statusOf(process: ProcessStream): Promise<number | undefined> {
  await outputOf(process);
  return process.exitCode;
}

describe('exec', () => {
  test('[diego 228, 233] returns stdout, stderr and the exit status separately', async () => {
    const process = await exec(idle, sh('echo out; echo err >&2; exit 42'));
    expect(await outputOf(process)).toEqual({ stdout: 'out\n', stderr: 'err\n' });
    expect(await process.exitCode).toBe(42);
  });

  test('[diego 228] runs with the requested user and environment', async () => {
    const process = await exec(idle, sh('id -un; echo $COLOUR'), {
      user: 'app',
      env: [{ name: 'COLOUR', value: 'deep blue' }],
    });
    expect(await outputOf(process)).toEqual({ stdout: 'app\ndeep blue\n', stderr: '' });
  });

  test('forwards stdin, including EOF', async () => {
    const process = await exec(idle, ['wc', '-c'], { stdin: true });
    await process.write(Buffer.alloc(300_000, 'x'));
    process.endInput();
    expect((await outputOf(process)).stdout.trim()).toBe('300000');
    expect(await process.exitCode).toBe(0);
    await expect(process.write(Buffer.from('late'))).rejects.toMatchObject({ code: 'NotRunning' });
  });

  test('delivers large output in full to a slow reader', async () => {
    const process = await exec(idle, sh('head -c 5000000 /dev/zero | tr "\\0" z'));
    let bytes = 0;
    for await (const { data } of process.output) {
      bytes += data.length;
      await new Promise(setImmediate);
    }
    expect(bytes).toBe(5_000_000);
  });

  test('[diego 229] allocates a terminal of the requested size and resizes it', async () => {
    const process = await exec(idle, sh('trap "stty size" WINCH; stty size; while :; do sleep 0.02; done'), {
      tty: true,
      stdin: true,
      size: { columns: 132, rows: 43 },
    });
    let seen = '';
    const reading = (async () => {
      for await (const { stream, data } of process.output) {
        expect(stream).toBe('stdout');
        seen += Buffer.from(data).toString();
      }
    })();
    await eventually(() => expect(seen).toContain('43 132'));
    await process.resize({ columns: 100, rows: 30 });
    await eventually(() => expect(seen).toContain('30 100'));
    await process.write(Buffer.from('\u0003'));
    await reading;
    expect(await process.exitCode).toBe(130);
  });

  test('forwards signals', async () => {
    const process = await exec(
      idle,
      // The shell may report its child's exit on stderr, and Docker does not order the two streams.
      sh('exec 2>/dev/null; trap "echo caught; exit 7" TERM; echo ready; while :; do sleep 0.02; done'),
    );
    let seen = '';
    for await (const { data } of process.output) {
      seen += Buffer.from(data).toString();
      if (seen === 'ready\n') await process.kill('SIGTERM');
    }
    expect(seen).toBe('ready\ncaught\n');
    expect(await process.exitCode).toBe(7);
    await process.kill('SIGTERM');
  });

  test("SIGINT interrupts a shell's foreground command, like Ctrl-C", async () => {
    const process = await exec(idle, sh('echo ready; sleep 3600; echo late'));
    let seen = '';
    for await (const { data } of process.output) {
      seen += Buffer.from(data).toString();
      if (seen === 'ready\n') await process.kill('SIGINT');
    }
    expect(seen).not.toContain('late');
    expect(await process.exitCode).toBe(130);
  });

  test('rejects an unknown signal', async () => {
    const process = await exec(idle, ['sleep', '3600']);
    await expect(process.kill('SIGNOPE')).rejects.toMatchObject({ code: 'InvalidRequest' });
    await process.kill('SIGKILL');
    expect(await statusOf(process)).toBe(137);
  });

  test.each([
    ['nosuchprogram', /executable file (?:\S+ )?not found/, 127],
    ['/www/index.html', /permission denied/, 126],
  ])('reports why %s cannot be run', async (program, reason, status) => {
    const process = await exec(idle, [program]);
    const { stdout, stderr } = await outputOf(process);
    expect(stdout + stderr).toMatch(reason);
    expect(await process.exitCode).toBe(status);
  });

  test('is killed when the signal aborts, so that nothing is left behind', async () => {
    const stop = new AbortController();
    const process = await exec(idle, ['sleep', '4242'], { signal: stop.signal });
    const sleepers = async () => (await outputOf(await exec(idle, ['ps', '-o', 'args']))).stdout;
    await eventually(async () => expect(await sleepers()).toContain('sleep 4242'));
    const reading = outputOf(process);
    stop.abort(new Error('enough'));
    expect(await reading).toEqual({ stdout: '', stderr: '' });
    expect(await process.exitCode).toBeUndefined();
    await eventually(async () => expect(await sleepers()).not.toContain('sleep 4242'));
  });
});

describe('a terminated command', () => {
  const processes = async (): Promise<string> =>
    (await outputOf(await exec(idle, ['ps', '-o', 'pid,stat,args']))).stdout;

  test('leaves no child processes or zombies', async () => {
    const stop = new AbortController();
    const reading = outputOf(await exec(idle, sh('sleep 4243; true'), { signal: stop.signal }));
    await eventually(async () => expect(await processes()).toMatch(/\d sleep 4243|S +sleep 4243/));
    stop.abort(new Error('it took too long'));
    await reading;
    await eventually(async () => expect(await processes()).not.toMatch(/sleep 4243|\[s(h|leep)\]/));
  });

  dockerTest('leaves no background process, even after a normal exit', async () => {
    const process = await exec(idle, sh('sleep 4244 >/dev/null 2>&1 & echo begun'));
    expect(await outputOf(process)).toEqual({ stdout: 'begun\n', stderr: '' });
    expect(await processes()).toContain('sleep 4244');
    await process.kill('SIGKILL');
    await eventually(async () => expect(await processes()).not.toContain('sleep 4244'));
  });
});

describe('a terminal', () => {
  test('has the correct size when the program starts', async () => {
    for (let i = 0; i < 5; i++) {
      const size = { columns: 132, rows: 43 };
      const process = await exec(idle, ['stty', 'size'], { tty: true, stdin: true, size });
      expect(await outputOf(process)).toEqual({ stdout: '43 132\r\n', stderr: '' });
    }
  });

  test('forwards Ctrl-P immediately and treats Ctrl-P Ctrl-Q as ordinary keys', async () => {
    const process = await exec(
      idle,
      sh('stty raw -echo; echo ready; for i in 1 2; do head -c 1 | od -An -c; done'),
      {
        tty: true,
        stdin: true,
      },
    );
    let seen = '';
    const reading = (async () => {
      for await (const { data } of process.output) seen += Buffer.from(data).toString();
    })();
    await eventually(() => expect(seen).toContain('ready'));
    await process.write(Buffer.of(0x10));
    await eventually(() => expect(seen).toContain('020'));
    await process.write(Buffer.of(0x11));
    await reading;
    expect(seen).toContain('021');
    expect(await process.exitCode).toBe(0);
  });
});

describe('attach', () => {
  dockerTest('continues with the output when its input ends', async () => {
    const id = await containers.run(sh('while read word; do sleep 0.2; echo "got $word"; done'));
    const stop = new AbortController();
    const process = await runtime.attach(id, { stdin: true, signal: stop.signal });
    await process.write(Buffer.from('list\n'));
    process.endInput();
    let seen = '';
    for await (const { data } of process.output) {
      seen += Buffer.from(data).toString();
      if (seen === 'got list\n') stop.abort();
    }
    expect(seen).toBe('got list\n');
    expect((await runtime.inspect(id, { signal }))?.state).toBe('running');
  });

  test("forwards the main process's input, output and exit status", async () => {
    const id = await containers.run(
      sh('while read word; do [ $word = end ] && exit 5; echo "got $word"; done'),
    );
    const process = await runtime.attach(id, { stdin: true, signal });
    await process.write(Buffer.from('one\n'));
    let seen = '';
    for await (const { stream, data } of process.output) {
      expect(stream).toBe('stdout');
      seen += Buffer.from(data).toString();
      if (seen === 'got one\n') await process.write(Buffer.from('end\n'));
    }
    expect(seen).toBe('got one\n');
    expect(await process.exitCode).toBe(5);
  });

  dockerTest('leaves the process running when its signal aborts', async () => {
    const id = await containers.run(sh('while read word; do echo "got $word"; done'));
    const stop = new AbortController();
    const left = await runtime.attach(id, { stdin: true, signal: stop.signal });
    const reading = outputOf(left);
    stop.abort(new Error('enough'));
    await reading;
    expect(await left.exitCode).toBeUndefined();
    const again = await runtime.attach(id, { stdin: true, signal });
    await again.write(Buffer.from('two\n'));
    for await (const { data } of again.output) {
      expect(Buffer.from(data).toString()).toBe('got two\n');
      break;
    }
    expect((await runtime.inspect(id, { signal }))?.state).toBe('running');
  });

  test('sends signals to the main process', async () => {
    const id = await containers.run(sh('trap "exit 9" USR1; while :; do sleep 0.02; done'));
    const process = await runtime.attach(id, { stdin: false, signal });
    // Resend until the shell has set its trap. Until then, the kernel drops the signal.
    const ending = statusOf(process);
    await eventually(async () => {
      await process.kill('SIGUSR1').catch(() => undefined);
      expect((await runtime.inspect(id, { signal }))?.state).toBe('exited');
    });
    expect(await ending).toBe(9);
  });

  test('rejects input for a task, whose stdin is closed', async () => {
    const id = await containers.run(sh('cat; sleep 3600'), { kind: 'task' });
    await expect(runtime.attach(id, { stdin: true, signal })).rejects.toMatchObject({
      code: 'InvalidRequest',
    });
  });
});
