/** Runs scenarios that share hosts in a separate process, and cleans up afterwards. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ListedRow, Testbed } from '../definition.ts';
import { rig, rigDirectory, rootOf, shell } from '../hosts/rig.ts';
import { vm } from '../vm/host.ts';
import { hasPassed, type Played, summarize } from './result.ts';

export interface BatchOptions {
  readonly seed: number;
  readonly keep: boolean;
  readonly signal: AbortSignal;
  onPlayed(row: ListedRow, played: Played): void;
}

/** Only guards against hangs. The longest scenario, the soak test, takes over two hours. */
const rowDeadlineMs = 150 * 60_000;
const testbedFile = join(rigDirectory, 'testbed');

/** Runs at least the first scenario unless interrupted. Throws if the hosts cannot be created. */
export async function runBatch(rows: readonly ListedRow[], options: BatchOptions): Promise<void> {
  const { testbed } = rows[0] as ListedRow;
  if (!options.keep || !wasKept(testbed)) await removeHosts();
  try {
    const prefix = (await testbed.enter?.()) ?? [];
    if (testbed.enter !== undefined && testbed.isShared === true) writeFileSync(testbedFile, testbed.name);
    if (options.signal.aborted) return;
    const failed = await runWorker(prefix, rows, options);
    if (failed !== undefined) await saveLogs(failed);
  } finally {
    if (!options.keep) await removeHosts();
  }
}

const wasKept = ({ name }: Testbed): boolean =>
  existsSync(testbedFile) && readFileSync(testbedFile, 'utf8') === name;

async function removeHosts(): Promise<void> {
  await vm('down');
  await rig('down');
}

/** Returns the first scenario that failed. The worker stops after a scenario aborts. */
async function runWorker(
  prefix: readonly string[],
  rows: readonly ListedRow[],
  options: BatchOptions,
): Promise<ListedRow | undefined> {
  const worker = [process.execPath, join(import.meta.dirname, 'worker.ts'), String(options.seed)];
  const [program = '', ...words] = [...prefix, ...worker, ...rows.map(({ name }) => name)];
  const child = spawn(program, words, { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child, 'spawn');
  const stop = (): void => void spawnSync('kill', ['-s', 'TERM', '--', `-${child.pid}`]);
  const exited = once(child, 'exit').finally(stop);
  const deadline = setTimeout(stop, rowDeadlineMs);
  options.signal.addEventListener('abort', stop);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  let failed: ListedRow | undefined;
  try {
    for (const row of rows) {
      const from = Date.now();
      const line = await lines.next();
      // Discard the results of an interrupted scenario.
      if (options.signal.aborted) break;
      deadline.refresh();
      const played = line.done === true ? died(row, from, await exited) : (JSON.parse(line.value) as Played);
      options.onPlayed(row, played);
      if (!hasPassed(summarize(row, played))) failed ??= row;
      if (played.failure !== undefined) break;
    }
    await exited;
    return failed;
  } finally {
    stop();
    clearTimeout(deadline);
    options.signal.removeEventListener('abort', stop);
  }
}

const died = ({ id }: ListedRow, from: number, [status, signal]: unknown[]): Played => ({
  id,
  seconds: Math.round((Date.now() - from) / 1_000),
  measurements: [],
  failure: `its process ended with ${String(status ?? signal)}`,
});

async function saveLogs({ name }: ListedRow): Promise<void> {
  const hosts = existsSync(rigDirectory) ? (await rig('hosts')).trim().split('\n') : [];
  const running = hosts.filter((host) => rootOf(host) !== undefined);
  if (running.length === 0) return;
  const directory = mkdtempSync(`/var/tmp/skep-row-${name}-`);
  for (const host of running) {
    const logs = `tail -n 20000 /var/log/dockerd.log /var/log/containerd.log /var/log/skep/*.log /var/log/agent*.log /var/lib/skep/etcd/etcd.log
      journalctl -n 20000 -o short-precise -u 'skep*' -u docker -u containerd`;
    writeFileSync(join(directory, `${host}.log`), (await shell(host, logs, 30_000)).stdout);
  }
  process.stderr.write(`The logs of the agents, etcd and Docker are in ${directory}\n`);
}
