/** Writes the same lines to a cell's log store and to journald. Both are flushed to disk at the end. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { eventually } from '../../test/kit/wait.ts';

export interface Stored {
  readonly cpuMs: number;
  readonly diskMb: number;
  readonly lines: number;
}

const diskMbOf = (folder: string): number =>
  Number.parseInt(execFileSync('du', ['-sk', folder]).toString(), 10) / 1_024;

/** Runs a cell's log collector on Docker-format files, with the agent's Node flags. */
export function storeInSkep(folder: string, logs: readonly string[][]): Stored {
  mkdirSync(folder);
  for (const [index, lines] of logs.entries()) {
    const timeOf = (at: number): string =>
      new Date(Date.now() - (lines.length - at) * 170).toISOString().replace('Z', '123456Z');
    const records = lines.map((line, at) =>
      JSON.stringify({ log: `${line}\n`, stream: 'stdout', time: timeOf(at) }),
    );
    writeFileSync(join(folder, `container-${index}`), `${records.join('\n')}\n`);
  }
  const args = ['--max-semi-space-size=4', join(import.meta.dirname, 'store-main.ts'), folder];
  const stored = JSON.parse(execFileSync(process.execPath, args).toString()) as Omit<Stored, 'diskMb'>;
  return { ...stored, diskMb: diskMbOf(join(folder, 'logs')) };
}

const journald = '/lib/systemd/systemd-journald';
const namespace = 'skepbench';

/** Uses a separate namespace, /run and directory, so that the machine's own journal is untouched. */
export async function storeInJournald(folder: string, logs: readonly string[][]): Promise<Stored> {
  if (!existsSync(journald)) throw new Error('journald is missing: apt-get install systemd');
  const [run, files] = [join(folder, 'run'), join(folder, 'journal')];
  const sockets = `systemd/journal.${namespace}`;
  for (const path of [join(run, sockets), files]) mkdirSync(path, { recursive: true });
  mkdirSync(join(run, `systemd/journald@${namespace}.conf.d`));
  const settings = '[Journal]\nStorage=persistent\nRateLimitBurst=0\nSystemMaxUse=4G\n';
  writeFileSync(join(run, `systemd/journald@${namespace}.conf.d/bench.conf`), settings);
  const script = `mount --bind "$0" /run && exec ${journald} ${namespace}`;
  const env = { ...process.env, RUNTIME_DIRECTORY: `/run/${sockets}`, LOGS_DIRECTORY: files };
  const child = spawn('unshare', ['--mount', 'sh', '-c', script, run], { env, stdio: 'ignore' });
  const ended = once(child, 'exit');
  const cpuMs = (): number => {
    const stat = readFileSync(`/proc/${child.pid}/stat`, 'utf8')
      .replace(/^.*\) /, '')
      .split(' ');
    return (Number(stat[11]) + Number(stat[12])) * 10;
  };
  let usedMs: number;
  try {
    const input = join(run, sockets, 'stdout');
    await eventually('journald listens', () => send(input, 'start', []));
    const before = cpuMs();
    await Promise.all(logs.map((lines) => send(input, 'web', lines)));
    usedMs = cpuMs() - before;
  } finally {
    child.kill();
    await ended;
  }
  const count = 'journalctl -D "$0" -t web -q -o cat | wc -l';
  return { cpuMs: usedMs, diskMb: diskMbOf(files), lines: Number(execFileSync('sh', ['-c', count, files])) };
}

/** Sends the lines as a service's stdout would. journald closes the connection once it has read them all. */
async function send(path: string, name: string, lines: readonly string[]): Promise<void> {
  const socket = connect(path).resume();
  // The stream header: name, unit, priority, no level prefixes, and no forwarding to syslog, kmsg or the console.
  socket.end([name, '', '6', '0', '0', '0', '0', ...lines, ''].join('\n'));
  await once(socket, 'close');
}
