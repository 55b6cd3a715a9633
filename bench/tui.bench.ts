/**
 * Measures the installed terminal UI in a real 120×40 pseudo-terminal, with a small cluster and with 250,000 instances:
 * key-to-frame latency while metrics arrive, memory, and time to the first full screen.
 * Terminal output and CPU are also measured without input, on the instance list, while 2,000 instances restart per
 * second. In `idle`, the budgeted case, nothing on screen changes. In `figures`, all visible metrics change every two
 * seconds. `busy` adds 80 visible changes per second.
 * The `tree_` results are for the first page of a cluster with an application. `--beside CHECKOUT` also measures that
 * release with the large cluster, and skips the small one.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve as resolvePath } from 'node:path';
import { spawn as spawnPty } from '@lydell/node-pty';
import { withDeadline } from '../src/base/clock.ts';
import { systemClock } from '../src/base/node/system-clock.ts';
import type { buildBundle } from './bundle.ts';
import { fullUnits, instancesPerUnit } from './mix.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';
import { watchFirstScreen } from './tui/first-screen.ts';

export const ratioOf = { figure: 'p99_ms', better: 'less' } as const;
export const takesCheckout = true;

const size = { cols: 120, rows: 40 };
/** A realistic typing interval that does not line up with any timer. */
const keyEveryMs = 70;
const keyDeadlineMs = 60_000;
const serverDeadlineMs = 120_000;
/** Long enough for the responses to earlier actions to reach the screen. */
const settleMs = 2_500;
const starts = 11;
/** Down, up, page down, page up, end and home. Each produces a new frame. */
const keys = ['\x1b[B', '\x1b[B', 'k', '\x1b[6~', '\x1b[6~', '\x1b[5~', 'G', 'k', 'g', 'j'];

const here = resolvePath(import.meta.dirname, '..');

interface Amount {
  readonly units: number;
  readonly samples: number;
  readonly overMs: number;
}

export async function measure({ quick, beside, say }: BenchOptions): Promise<Measured> {
  const large = quick
    ? { units: fullUnits / 10, samples: 60, overMs: 4_000 }
    : { units: fullUnits, samples: 300, overMs: 12_000 };
  const measured = async (checkout: string, amount: Amount): Promise<Measurements> => {
    const figures = await measureRelease(checkout, amount);
    say(`${checkout}, ${amount.units * instancesPerUnit} instances: ${JSON.stringify(figures)}`);
    return figures;
  };
  const small = beside ? {} : prefixed('small', await measured(here, { ...large, units: 1 }));
  const peers = beside ? { release: await measured(resolvePath(beside), large) } : {};
  return { ours: { ...small, ...(await measured(here, large)) }, peers, samples: large.samples };
}

/** Each release builds its own program, and has its own server. */
async function measureRelease(checkout: string, amount: Amount): Promise<Measurements> {
  const builder = (await import(join(checkout, 'bench/bundle.ts'))) as { buildBundle: typeof buildBundle };
  const bundle = await builder.buildBundle();
  const folder = mkdtempSync(join(tmpdir(), 'skep-tui-'));
  const env = {
    ...process.env,
    HOME: folder,
    NODE_COMPILE_CACHE: bundle.cacheFolder,
    TERM: 'xterm-256color',
    LANG: 'C.UTF-8',
  };
  let server: BenchServer | undefined;
  try {
    server = await startServer(checkout, amount.units, join(folder, 'api.sock'));
    const program = [...bundle.program, 'ui', '--server', server.address];
    const list = {
      ...(await measureStarts(() => openUi(program, env))),
      ...(await measureUi(await openUi(program, env), server, amount)),
    };
    if (!canAddApplication(checkout)) return list;
    const openTree = (): Promise<Ui> => openUi(program, env, /apps\].*\d\/\d/s);
    return { ...list, ...(await measureTree(openTree, server, amount.samples)) };
  } finally {
    server?.stop();
    bundle.remove();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The benchmark servers of early releases cannot add an application, so their tree is not measured. */
const canAddApplication = (checkout: string): boolean =>
  readFileSync(join(checkout, 'bench/tui/server.ts'), 'utf8').includes('addApplication');

/** The first start is reported separately, because the server has to sort the list before it is cached. */
async function measureStarts(open: () => Promise<Ui>): Promise<Measurements> {
  const times: number[] = [];
  const cpuTimes: number[] = [];
  while (times.length <= starts) {
    const ui = await open();
    times.push(ui.startMs);
    cpuTimes.push(ui.startCpuMs);
    await ui.close();
  }
  const [first = 0, ...later] = times;
  return { first_start_ms: first, start_ms: median(later), cpu_ms_per_start: median(cpuTimes.slice(1)) };
}

const prefixed = (name: string, figures: Measurements): Measurements =>
  Object.fromEntries(Object.entries(figures).map(([key, value]) => [`${name}_${key}`, value]));

interface BenchServer {
  readonly address: string;
  /** Switches the server's activity; see `happenings` in tui/server.ts. */
  say(line: 'elsewhere' | 'figures' | 'everywhere' | 'application'): void;
  stop(): void;
}

async function startServer(checkout: string, units: number, socketPath: string): Promise<BenchServer> {
  const script = join(checkout, 'bench/tui/server.ts');
  const child: ChildProcess = spawn(
    process.execPath,
    ['--max-old-space-size=4096', script, String(units), socketPath],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  const address = await within(
    serverDeadlineMs,
    'the server is ready',
    new Promise<string>((resolve, reject) => {
      child.stdout?.once('data', (line) => resolve(String(line).replace('ready', '').trim()));
      child.once('exit', (code) => reject(new Error(`the server exited with status ${code}`)));
    }),
  );
  return {
    address,
    say: (line) => void child.stdin?.write(`${line}\n`),
    stop: () => void child.kill('SIGKILL'),
  };
}

interface Ui {
  readonly pid: number;
  readonly startMs: number;
  readonly startCpuMs: number;
  readonly written: () => number;
  type(text: string): void;
  /** Resolves with the time of the next output. */
  nextOutput(): Promise<number>;
  close(): Promise<void>;
}

/** @param isFull matches once the whole screen is drawn. Defaults to the first LRP's ready count */
async function openUi(program: readonly string[], env: NodeJS.ProcessEnv, isFull = /\d\/\d/): Promise<Ui> {
  const [command = '', ...args] = program;
  const startedAt = performance.now();
  const pty = spawnPty(command, args, {
    ...size,
    name: 'xterm-256color',
    env: env as Record<string, string>,
  });
  let written = 0;
  let waiting: ((at: number) => void)[] = [];
  pty.onData((data) => {
    written += Buffer.byteLength(data);
    const at = performance.now();
    for (const resolve of waiting) resolve(at);
    waiting = [];
  });
  const ended = new Promise<void>((resolve) => pty.onExit(() => resolve()));

  const screen = watchFirstScreen(pty, isFull);
  const shownAt = await within(60_000, 'the first full screen', screen.shownAt).catch((cause: unknown) => {
    pty.kill('SIGKILL');
    throw new Error(`the UI never showed ${isFull}. Its screen:\n${screen.text()}`, { cause });
  });

  return {
    pid: pty.pid,
    startMs: shownAt - startedAt,
    startCpuMs: cpuMs(pty.pid),
    written: () => written,
    type: (text) => pty.write(text),
    nextOutput: () => new Promise((resolve) => waiting.push(resolve)),
    async close() {
      pty.kill('SIGTERM');
      await within(10_000, 'the UI ends', ended);
    },
  };
}

/** A slow machine needs seconds to open a list of 250,000. Its first frame is not part of the idle time. */
async function untilListIsOpen(ui: Ui): Promise<void> {
  for (let tries = 0, before = -1; tries < 8 && ui.written() !== before; tries++) {
    before = ui.written();
    await pause(settleMs);
  }
}

async function measureUi(ui: Ui, server: BenchServer, { samples, overMs }: Amount): Promise<Measurements> {
  try {
    ui.type(':instances\r');
    server.say('elsewhere');
    await untilListIsOpen(ui);
    const idle = await overTime(ui, overMs);
    server.say('figures');
    await pause(settleMs);
    const figures = await overTime(ui, overMs);
    const ofKeys = await measureKeys(ui, samples);
    server.say('everywhere');
    await pause(settleMs);
    const busy = await overTime(ui, overMs);
    return {
      ...ofKeys,
      idle_bytes_per_s: idle.bytesPerS,
      figures_bytes_per_s: figures.bytesPerS,
      busy_bytes_per_s: busy.bytesPerS,
      idle_cpu_percent: idle.cpuPercent,
      figures_cpu_percent: figures.cpuPercent,
      busy_cpu_percent: busy.cpuPercent,
      rss_mb: rssMb(ui.pid),
    };
  } finally {
    await ui.close();
  }
}

async function measureTree(
  open: () => Promise<Ui>,
  server: BenchServer,
  samples: number,
): Promise<Measurements> {
  server.say('application');
  server.say('figures');
  await pause(settleMs);
  const ofStarts = await measureStarts(open);
  const ui = await open();
  try {
    await pause(settleMs);
    return prefixed('tree', {
      ...(await measureKeys(ui, samples)),
      ...ofStarts,
      rss_mb: rssMb(ui.pid),
    });
  } finally {
    await ui.close();
  }
}

async function measureKeys(ui: Ui, samples: number): Promise<Measurements> {
  const times: number[] = [];
  const cpuBefore = cpuMs(ui.pid);
  for (let round = 0; round < samples; round++) {
    const output = within(keyDeadlineMs, 'a frame after a key', ui.nextOutput());
    const at = performance.now();
    ui.type(keys[round % keys.length] ?? 'j');
    times.push((await output) - at);
    await pause(keyEveryMs + (round % 13));
  }
  return {
    p50_ms: median(times),
    p99_ms: percentile(times, 0.99),
    max_ms: Math.max(...times),
    // Stays stable on a busy machine, where the latencies above mostly measure waiting for a core.
    cpu_ms_per_key: (cpuMs(ui.pid) - cpuBefore) / samples,
  };
}

async function overTime(ui: Ui, ms: number): Promise<{ bytesPerS: number; cpuPercent: number }> {
  const [bytes, cpu, at] = [ui.written(), cpuMs(ui.pid), performance.now()];
  await pause(ms);
  const spentMs = performance.now() - at;
  return {
    bytesPerS: ((ui.written() - bytes) / spentMs) * 1_000,
    cpuPercent: ((cpuMs(ui.pid) - cpu) / spentMs) * 100,
  };
}

function percentile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}

const rssMb = (pid: number): number =>
  Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1_024;

/** Sums all threads. /proc/PID/stat has a 10 ms resolution, which is too coarse for an idle process. */
const cpuMs = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`)
    .map((thread) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10))
    .reduce((sum, ns) => sum + ns / 1e6, 0);

const pause = (ms: number): Promise<void> => systemClock.sleep(ms, AbortSignal.timeout(ms + 60_000));

function within<T>(ms: number, what: string, work: Promise<T>): Promise<T> {
  const late = (): Error => new Error(`${what}: not within ${ms} ms`);
  return withDeadline(systemClock, ms, new AbortController().signal, late, () => work);
}
