/** Times `skep logs --grep` end to end with the built program and a real agent, against zstdgrep. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logKey } from '../../src/agent/logs/core/stored-log.ts';
import { LogArchive } from '../../src/agent/logs/log-archive.ts';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import { e2eCluster, run, testImage } from '../../test/kit/e2e-cluster.ts';
import type { Bundle } from '../bundle.ts';
import { type Measurements, median } from '../report.ts';

const needle = 'c0ffee0123456789';
const historyMs = 10 * 86_400_000;

/** Writes ten days of repeating lines. Returns the time at which the last tenth starts. */
async function writeHistory(directory: string, logs: readonly string[][], bytes: number): Promise<number> {
  const from = Date.now() - historyMs;
  const rounds = Math.ceil(bytes / logs.flat().reduce((sum, line) => sum + line.length + 1, 0));
  for (const [index, lines] of logs.entries()) {
    const source = { kind: 'lrp', guid: 'web', index, instanceGuid: `instance-${index}` } as const;
    const archive = new LogArchive(directory, logKey(source), source, from);
    const count = rounds * lines.length;
    for (let at = 0; at < count; at++) {
      const text = at === count - 9 ? `request ${needle} failed` : (lines[at % lines.length] ?? '');
      archive.add({ kind: 'line', at: from + Math.floor((at * historyMs) / count), stream: 'stdout', text });
      if (archive.hasBlock) await archive.flush();
    }
    archive.isEnded = true;
    await archive.flush();
  }
  return from + 0.9 * historyMs;
}

const proc = (path: string): string => {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    // The process has ended.
    return '';
  }
};
const mbOf = (pid: string, field: string): number =>
  Number(new RegExp(`${field}:\\s+(\\d+)`).exec(proc(`${pid}/status`))?.[1] ?? 0) / 1_024;

/** Requests and heartbeats share the agent's event loop, so the slowest response bounds the heartbeat delay. */
async function watched(agent: LocalAgent, ask: () => Promise<unknown>, work: Promise<unknown>) {
  const pid = String(agent.process?.pid);
  const seen = { slowestMs: 0, searchMb: 0, agentMb: 0 };
  const ended = work.then(() => true);
  do {
    const askedAt = performance.now();
    await ask();
    const searches = proc(`${pid}/task/${pid}/children`)
      .split(' ')
      .filter((child) => proc(`${child}/cmdline`).includes('search-program'));
    seen.slowestMs = Math.max(seen.slowestMs, performance.now() - askedAt);
    seen.searchMb = Math.max(seen.searchMb, ...searches.map((child) => mbOf(child, 'VmHWM')));
    seen.agentMb = Math.max(seen.agentMb, mbOf(pid, 'VmRSS'));
  } while (!(await Promise.race([ended, sleep(20, false)])));
  return seen;
}

interface Searching {
  readonly bundle: Bundle;
  readonly logs: readonly string[][];
  readonly bytes: number;
  readonly samples: number;
}

export async function measureSearch(
  folder: string,
  { bundle, logs, bytes, samples }: Searching,
): Promise<Record<'ours' | 'zstdgrep', Measurements>> {
  const directory = join(folder, 'logs');
  mkdirSync(directory, { recursive: true });
  const lastTenth = new Date(await writeHistory(directory, logs, bytes)).toISOString();
  const files = readdirSync(directory, { recursive: true }).flatMap((name) =>
    String(name).endsWith('.zst') ? join(directory, String(name)) : [],
  );
  const cluster = await e2eCluster({
    cells: 1,
    servers: 1,
    program: bundle.program,
    elsewhere: { 'cell-1/data/logs': directory },
  });
  try {
    const agent = cluster.agents[0] as LocalAgent;
    const env = { ...process.env, SKEP_SERVER: agent.api, NODE_COMPILE_CACHE: bundle.cacheFolder };
    const timed = async (
      [program = '', ...args]: readonly string[],
      expected = logs.length,
    ): Promise<number> => {
      const startedAt = performance.now();
      const { stdout, stderr } = await run(program, args, { env, deadlineMs: 120_000 });
      const found = stdout.split('\n').length - 1;
      if (found !== expected)
        throw new Error(`${args.slice(0, 4).join(' ')} found ${found} lines: ${stderr}`);
      return performance.now() - startedAt;
    };
    const skep = (...more: string[]): string[] => [...bundle.program, 'logs', 'web', '--history', ...more];
    const [ours, theirs]: [number[], number[]] = [[], []];
    // Without a record, the command would first search for the name.
    await cluster.skep(['run', 'web', testImage, '-n', '0', '-d']);
    await timed(skep('-n', '1'));
    for (let sample = 0; sample < samples; sample++) {
      ours.push(await timed(skep('--grep', needle)));
      theirs.push(await timed(['zstdgrep', needle, ...files]));
    }
    const ask = () => cluster.client().call('listCells', {}, { signal: AbortSignal.timeout(30_000) });
    await ask();
    const idle = await watched(agent, ask, sleep(2_000));
    const tenth = await watched(agent, ask, timed(skep('--grep', needle, '--since', lastTenth)));
    const whole = await watched(agent, ask, timed(skep('--grep', needle, '--since', '11d')));
    const many = Math.min(10_000, logs[0]?.length ?? 0);
    const flood = await watched(agent, ask, timed(skep('-n', String(many)), many * logs.length));
    return {
      ours: {
        search_ms: median(ours),
        search_mb_tenth: tenth.searchMb,
        search_mb_whole: whole.searchMb,
        agent_mb_tenth: tenth.agentMb,
        agent_mb_whole: whole.agentMb,
        slowest_answer_ms_idle: idle.slowestMs,
        slowest_answer_ms_search: Math.max(tenth.slowestMs, whole.slowestMs),
        slowest_answer_ms_all_lines: flood.slowestMs,
      },
      zstdgrep: { search_ms: median(theirs) },
    };
  } finally {
    await cluster.stop();
  }
}
