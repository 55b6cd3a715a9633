/**
 * Compares `skep cp` and `skep forward` with `ssh`, in both directions. Skep's data goes over TLS from the client
 * through a server to the cell and its container. ssh uses an sshd on loopback to `cat` a file or forward to the same
 * container. `worst_mb_s` is the case in which Skep is furthest behind.
 * CPU time covers each contender's own processes, excluding Docker. Peak memory is measured with an eighth of the data
 * and with all of it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, rmSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { ensureTestImage, run, testImage } from '../test/kit/e2e-cluster.ts';
import { freePorts } from '../test/kit/ports.ts';
import { type TlsCluster, tlsCluster } from '../test/kit/tls-cluster.ts';
import { eventually } from '../test/kit/wait.ts';
import { buildBundle } from './bundle.ts';
import { makeSshKeys, runSshd } from './hosts/ssh.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'worst_mb_s', better: 'more' } as const;

const cases = ['cp_in', 'cp_out', 'forward_in', 'forward_out'] as const;
type Case = (typeof cases)[number];
const [sinkPort, sourcePort] = [9_000, 9_001];
const block = randomBytes(2 ** 20);

/** Each method returns a command line. */
interface Contender {
  copyIn(file: string): string;
  copyOut(file: string): string;
  forward(local: number, remote: number): string;
  /** The PIDs of its long-running processes. */
  readonly daemons: readonly number[];
}

async function must(command: string, env = process.env): Promise<string> {
  const { code, stdout, stderr } = await run('sh', ['-ec', command], { env, deadlineMs: 120_000 });
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
  return stdout.trim();
}

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const [mb, samples] = quick ? [256, 1] : [1_024, 2];
  await ensureTestImage();
  const bundle = await buildBundle();
  // The same environment as in the agent's systemd unit.
  Object.assign(process.env, { MALLOC_ARENA_MAX: '2', NODE_OPTIONS: '--max-semi-space-size=4' });
  const cluster = await tlsCluster('127.0.0.1', bundle.program);
  let sshd: ChildProcess | undefined;
  try {
    const { skep, address } = await startSkep(
      cluster,
      `NODE_COMPILE_CACHE=${bundle.cacheFolder} ${bundle.program.join(' ')}`,
    );
    const started = await startSsh(cluster.folder, address);
    sshd = started.sshd;
    const all = { skep: [] as Round[], ssh: [] as Round[] };
    const small = await round(skep, cluster.folder, mb / 8);
    for (let sample = 0; sample < samples; sample++) {
      for (const [name, contender] of [
        ['skep', skep],
        ['ssh', started.ssh],
      ] as const) {
        const one = await round(contender, cluster.folder, mb);
        all[name].push(one);
        say(
          `${name}: ${cases.map((each) => `${each} ${one.rates[each].toFixed(0)} MB/s, ${one.cpu[each].toFixed(1)} s/GB`).join('; ')}`,
        );
      }
    }
    const rate = (rounds: Round[], each: Case) => median(rounds.map(({ rates }) => rates[each]));
    const [worst = 'cp_in'] = cases.toSorted(
      (a, b) => rate(all.skep, a) / rate(all.ssh, a) - rate(all.skep, b) / rate(all.ssh, b),
    );
    const figures = (rounds: Round[]) => ({
      ...Object.fromEntries(cases.map((each) => [`${each}_mb_s`, rate(rounds, each)])),
      worst_mb_s: rate(rounds, worst),
      cpu_s_per_gb: median(rounds.flatMap(({ cpu }) => Object.values(cpu))),
    });
    const memory = ['client', 'server', 'cell'].flatMap((name, at) => [
      [`${name}_small_mb`, small.peaks[at] ?? 0] as const,
      [`${name}_large_mb`, Math.max(...all.skep.map(({ peaks }) => peaks[at] ?? 0))] as const,
    ]);
    return {
      ours: { ...figures(all.skep), ...Object.fromEntries(memory) },
      peers: { ssh: figures(all.ssh) },
      samples,
    };
  } finally {
    sshd?.kill();
    await cluster.close();
    bundle.remove();
  }
}

async function startSkep(
  cluster: TlsCluster,
  program: string,
): Promise<{ skep: Contender; address: string }> {
  const { folder, ports } = cluster;
  const token = await cluster.token('cell', 'token');
  cluster.start('b', '127.0.0.2', [
    '--server=false',
    '--join',
    `127.0.0.1:${ports.api}`,
    '--token-file',
    token,
  ]);
  const plain = `env -u NODE_OPTIONS -u MALLOC_ARENA_MAX -u SKEP_CONTEXT -u SKEP_SERVER XDG_CONFIG_HOME=${folder} ${program}`;
  const skep = (words: string): string => `${plain} ${words} --context bench`;
  const user = `${folder}/user.json`;
  await must(`${plain} user add bench --role operator --console --file ${user} --server ${folder}/a/s.sock`);
  await must(`${plain} ctx add --name bench ${user}`);
  const serve = `nc -ll -p ${sinkPort} -e sh -c "dd of=/dev/null bs=1M iflag=fullblock 2>&1" & nc -ll -p ${sourcePort} -e sh -c "read mb; dd if=/dev/zero bs=1M count=\\$mb 2>/dev/null"`;
  await eventually('the cell has joined', () => must(skep('cell show b')));
  await must(
    `${plain} --context bench run box ${testImage} -m 256 --constraint node.hostname==b -- sh -c '${serve}'`,
  );
  const [id] = (await cluster.containers('box')).trim().split(' ');
  return {
    address: await must(`docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' ${id}`),
    skep: {
      copyIn: (file) => skep(`cp -q ${file} box:/file`),
      copyOut: (file) => skep(`cp -q box:/file ${file}`),
      forward: (local, remote) => skep(`forward box ${local}:${remote}`),
      daemons: cluster.agents.map((agent) => agent.process?.pid ?? 0),
    },
  };
}

async function startSsh(folder: string, address: string): Promise<{ sshd: ChildProcess; ssh: Contender }> {
  const [port] = await freePorts(1, ['127.0.0.1']);
  await must(makeSshKeys(folder));
  const sshd = spawn('sh', ['-c', runSshd(folder, `127.0.0.1:${port}`)], { stdio: 'ignore' });
  const ssh = `ssh -F ${folder}/config -p ${port} 127.0.0.1`;
  await eventually('sshd answers', () => must(`${ssh} true`));
  return {
    sshd,
    ssh: {
      copyIn: (file) => `${ssh} 'rm -f ${folder}/there; cat >${folder}/there' <${file}`,
      copyOut: (file) => `${ssh} cat ${folder}/there >${file}`,
      forward: (local, remote) => `${ssh} -N -L 127.0.0.1:${local}:${address}:${remote}`,
      daemons: [sshd.pid ?? 0],
    },
  };
}

interface Round {
  readonly rates: Record<Case, number>;
  /** CPU seconds per GB. */
  readonly cpu: Record<Case, number>;
  /** Peak memory in MB of the client, then of each daemon. */
  readonly peaks: number[];
}

const blocks = (mb: number) => Readable.from(Array.from({ length: mb }, () => block));

/** Includes exited children. For the benchmark's own process, only they are counted. */
function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return fields.slice(pid === process.pid ? 13 : 11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

function memoryMb(pid: number | undefined): number {
  try {
    return Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1_024;
  } catch {
    // The process has just exited.
    return 0;
  }
}

async function round(contender: Contender, folder: string, mb: number): Promise<Round> {
  const [file, back] = [join(folder, 'file'), join(folder, 'back')];
  await writeFile(file, blocks(mb));
  const result = { rates: {}, cpu: {}, peaks: [0, 0, 0] } as Round;
  const used = () => [process.pid, ...contender.daemons].reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  /** @param transfer returns how many milliseconds it took */
  async function play(name: Case, command: string, transfer: (ended: Promise<unknown[]>) => Promise<number>) {
    await must(`sync -f ${folder}`);
    const before = used();
    const client = spawn('sh', ['-c', `exec ${command}`], { stdio: 'ignore' });
    const ended = once(client, 'exit');
    const watch = setInterval(() => {
      for (const [at, pid] of [client.pid, ...contender.daemons].entries())
        result.peaks[at] = Math.max(result.peaks[at] ?? 0, memoryMb(pid));
    }, 100);
    const ms = await transfer(ended).finally(() => {
      clearInterval(watch);
      client.kill();
    });
    await ended;
    // Give sshd a moment to reap its children, so that their CPU time is included.
    await new Promise((resolve) => setTimeout(resolve, 200));
    result.rates[name] = (mb * 2 ** 20) / ms / 1_000;
    result.cpu[name] = ((used() - before) * 1e9) / (mb * 2 ** 20);
  }
  await play('cp_in', contender.copyIn(file), timeUntilEnd);
  await play('cp_out', contender.copyOut(back), timeUntilEnd);
  if (statSync(back).size !== mb * 2 ** 20) throw new Error('the copy has another size');
  await must(`cmp ${file} ${back}`);
  for (const one of [file, back]) rmSync(one);
  const [first = 0, second = 0] = await freePorts(2, ['127.0.0.1']);
  await play('forward_in', contender.forward(first, sinkPort), () => through(first, mb, true));
  await play('forward_out', contender.forward(second, sourcePort), () => through(second, mb, false));
  return result;
}

async function timeUntilEnd(ended: Promise<unknown[]>): Promise<number> {
  const since = performance.now();
  const [code] = await ended;
  if (code !== 0) throw new Error(`the copy exited with ${String(code)}`);
  return performance.now() - since;
}

/** Returns the transfer time in milliseconds. Throws if any bytes are missing. */
async function through(port: number, mb: number, isIn: boolean): Promise<number> {
  const socket = await eventually('the port is forwarded', async () => {
    const tried = connect({ host: '127.0.0.1', port, allowHalfOpen: true });
    await once(tried, 'connect');
    return tried;
  });
  const since = performance.now();
  if (isIn) blocks(mb).pipe(socket);
  else socket.write(`${mb}\n`);
  let [bytes, said] = [0, ''];
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (isIn) said += chunk.toString();
  }
  const arrived = isIn ? Number(/(\d+)\+0 records in/.exec(said)?.[1]) * 2 ** 20 : bytes;
  if (arrived !== mb * 2 ** 20) throw new Error(`${arrived} bytes have arrived: ${said}`);
  return performance.now() - since;
}
