/**
 * The terminal UI as installed, in a real pseudo-terminal of 120 by 40: key pressed → frame written while figures come,
 * with a small cluster and with 250,000 instances behind it, in turns; memory, and the start to the first full screen.
 * Bytes to the terminal and CPU while nobody types, in a cluster where 2,000 instances a second start again:
 * `idle` is the budget's case, because nothing on the screen changes. With `figures`, all figures on the screen change
 * every two seconds. With `busy`, 80 changes a second are on the screen, too.
 * All that is on the list of instances. The figures with `tree_` are of the first page of a cluster with an application.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { spawn as spawnPty } from '@lydell/node-pty';
import { withDeadline } from '../src/base/clock.ts';
import { systemClock } from '../src/base/node/system-clock.ts';
import { buildBundle } from './bundle.ts';
import { fullUnits, instancesPerUnit } from './mix.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'p99_ms', better: 'less' } as const;

const size = { cols: 120, rows: 40 };
/** Apart from each other as a person presses them, never in step with anything. */
const keyEveryMs = 70;
const keyDeadlineMs = 5_000;
const serverDeadlineMs = 120_000;
/** Until the answers to what was done before are on the screen. */
const settleMs = 4_000;
/** Down, up, a page down, a page up, the end, the beginning: each makes another frame. */
const keys = ['\x1b[B', '\x1b[B', 'k', '\x1b[6~', '\x1b[6~', '\x1b[5~', 'G', 'k', 'g', 'j'];

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const samples = quick ? 60 : 600;
  const overMs = quick ? 4_000 : 15_000;
  const bundle = await buildBundle();
  const folder = mkdtempSync(join(tmpdir(), 'skep-tui-'));
  const env = {
    ...process.env,
    HOME: folder,
    NODE_COMPILE_CACHE: bundle.cacheFolder,
    TERM: 'xterm-256color',
    LANG: 'C.UTF-8',
  };
  const figures: Record<string, number> = {};
  try {
    for (const [name, units] of [
      ['small', 1],
      ['large', quick ? fullUnits / 10 : fullUnits],
    ] as const) {
      const server = await startServer(units, join(folder, `${name}.sock`));
      say(`${name}: ${units * instancesPerUnit} instances are served`);
      try {
        const program = [...bundle.program, 'ui', '--server', server.address];
        // The first run fills the cache of compiled code, as the first run after an installation does.
        await (await openUi(program, env)).close();
        const list = await measureUi(await openUi(program, env), server, { samples, overMs });
        const made = {
          ...list,
          ...(await measureTree(() => openUi(program, env, /apps\].*\d\/\d/s), server, samples)),
        };
        Object.assign(figures, prefixed(name, made));
        say(`${name}: ${JSON.stringify(made)}`);
      } finally {
        server.stop();
      }
    }
  } finally {
    bundle.remove();
    rmSync(folder, { recursive: true, force: true });
  }
  return { ours: figures, peers: {}, samples };
}

/** The figures of the large cluster have the plain names: they are what the budget is about. */
function prefixed(name: string, figures: Measurements): Record<string, number> {
  const prefix = name === 'large' ? '' : `${name}_`;
  return Object.fromEntries(Object.entries(figures).map(([key, value]) => [prefix + key, value]));
}

interface BenchServer {
  readonly address: string;
  /** What happens from now on: `happenings` of tui/server.ts. */
  say(line: 'elsewhere' | 'figures' | 'everywhere' | 'application'): void;
  stop(): void;
}

async function startServer(units: number, socketPath: string): Promise<BenchServer> {
  const script = fileURLToPath(new URL('tui/server.ts', import.meta.url));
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
  readonly written: () => number;
  type(text: string): void;
  /** Resolves with the time of the next output. */
  nextOutput(): Promise<number>;
  close(): Promise<void>;
}

/** @param isFull by default, how many instances of the first LRP are ready: then all of the screen has been written */
async function openUi(program: readonly string[], env: NodeJS.ProcessEnv, isFull = /\d\/\d/): Promise<Ui> {
  const [command = '', ...args] = program;
  const startedAt = performance.now();
  const pty = spawnPty(command, args, {
    ...size,
    name: 'xterm-256color',
    env: env as Record<string, string>,
  });
  let written = 0;
  let seen = '';
  let waiting: ((at: number) => void)[] = [];
  let full: (() => void) | undefined;
  pty.onData((data) => {
    written += Buffer.byteLength(data);
    const at = performance.now();
    for (const resolve of waiting) resolve(at);
    waiting = [];
    // As every terminal does when it is asked where its cursor is.
    if (data.includes('\x1b[6n')) pty.write('\x1b[2;2R');
    if (full === undefined) return;
    seen += data;
    if (isFull.test(seen)) full();
  });
  const ended = new Promise<void>((resolve) => pty.onExit(() => resolve()));
  await within(60_000, 'the first full screen', new Promise<void>((resolve) => (full = resolve)));
  full = undefined;
  return {
    pid: pty.pid,
    startMs: performance.now() - startedAt,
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
  for (let tries = 0, before = -1; tries < 5 && ui.written() !== before; tries++) {
    before = ui.written();
    await pause(settleMs);
  }
}

async function measureUi(
  ui: Ui,
  server: BenchServer,
  { samples, overMs }: { readonly samples: number; readonly overMs: number },
): Promise<Measurements> {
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
      start_ms: ui.startMs,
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
  const ui = await open();
  try {
    await pause(settleMs);
    return prefixed('tree', {
      ...(await measureKeys(ui, samples)),
      start_ms: ui.startMs,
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
    // Says the same on a busy machine, where the times above are those of the queue for a core.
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

function cpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

const pause = (ms: number): Promise<void> => systemClock.sleep(ms, AbortSignal.timeout(ms + 60_000));

function within<T>(ms: number, what: string, work: Promise<T>): Promise<T> {
  const late = (): Error => new Error(`${what}: not within ${ms} ms`);
  return withDeadline(systemClock, ms, new AbortController().signal, late, () => work);
}
