/** Tests the storage under a pool, without Skep: XFS in a preallocated loop file on ext4. */
import { spawn } from 'node:child_process';
import { randomInt, randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../../kit/e2e-cluster.ts';
import type { Playable } from '../definition.ts';
import { rigName } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { ledgerPackages, type Machine, qemuMachine, rigMachine, scripts } from './machines.ts';

type Stress = 'none' | 'low-memory' | 'full-pool' | 'full-disk';
/** The last value of each event that ledgers.py reported. */
type Events = Map<string, number>;

const databases = ['MariaDB', 'SQLite'];
const poolBytes = 2 ** 30;
const hangMs = 15 * 60_000;
const ledgers = '/usr/bin/python3 /root/ledgers.py';

const mountCommand = ({ disk }: Machine): string => `sh pool.sh mount ${disk}/pool.img ${disk}/pool`;

function parseEvent(line: string): [string, number] {
  const [name = '', value] = line.split(' ');
  return [name, Number(value)];
}

async function createPool(machine: Machine): Promise<void> {
  const { disk } = machine;
  await machine.create();
  await machine.must(`sh pool.sh format ${disk}/pool.img ${poolBytes / 2} ${randomUUID()}
    ${mountCommand(machine)}
    sh pool.sh grow ${disk}/pool ${disk}/pool.img ${poolBytes}
    ${ledgers} create ${disk}/pool/live`);
}

/** Confirmations are collected outside the host, so that the power cut cannot lose them. */
async function writeUntilPowerCut(machine: Machine, stress: Stress): Promise<Events> {
  const command = [...machine.exec, ...ledgers.split(' '), 'write', `${machine.disk}/pool`, stress];
  const child = spawn('bash', command, { env: { ...process.env, RIG: rigName } });
  const closed = new Promise((resolve) => child.on('close', resolve));
  const exited = new Promise((resolve) => child.on('exit', resolve));
  let log = '';
  child.stderr.on('data', (chunk) => (log = `${log}${chunk}`.slice(-3_000)));

  const events: Events = new Map();
  const ready = Promise.withResolvers<void>();
  const copyCounts = (from: string, to: string): void => {
    for (const name of databases) events.set(`${to}.${name}`, events.get(`${from}.${name}`) ?? 0);
  };
  createInterface(child.stdout).on('line', (line) => {
    const [name, value] = parseEvent(line);
    events.set(name, value);
    if (name === 'paused') copyCounts('confirmed', 'paused');
    if (name === 'cloned') copyCounts('paused', 'cloned');
    if (events.has('ready') && databases.every((one) => events.has(`confirmed.${one}`))) ready.resolve();
  });

  const failure = await Promise.race([
    ready.promise.then(() => sleep(randomInt(1_500))),
    exited.then(() => 'exited'),
    sleep(hangMs, 'hung', { ref: false }),
  ]);
  if (failure !== undefined || (events.has('failed') && stress !== 'full-pool'))
    throw new Error(`the writers ${failure ?? 'failed'} (stress: ${stress}): ${log}`);

  await machine.cutPower();
  await closed;
  return events;
}

/** Mounts once to replay the log, which xfs_repair cannot do. Returns the bytes that the file has lost to holes. */
async function checkFileSystem(machine: Machine): Promise<number> {
  const { disk } = machine;
  const blocks = await machine.must(`${mountCommand(machine)}
    umount ${disk}/pool
    xfs_repair -n -f ${disk}/pool.img >&2
    rm -f ${disk}/filler
    ${mountCommand(machine)}
    stat -c %b ${disk}/pool.img`);
  return Math.max(0, poolBytes - Number(blocks) * 512);
}

async function cutRepeatedly(notes: Notes, machine: Machine, stresses: readonly Stress[]): Promise<void> {
  await createPool(machine);
  notes.say(`Linux ${(await machine.must('uname -r')).trim()}`);

  const rounds: Events[] = [];
  let releasedBytes = 0;
  for (const stress of stresses) {
    const events = await writeUntilPowerCut(machine, stress);
    rounds.push(events);
    await machine.boot();
    releasedBytes = Math.max(releasedBytes, await checkFileSystem(machine));
    notes.say(
      `cut ${rounds.length} (stress: ${stress}): ${[...events].map((one) => one.join(' ')).join(', ')}`,
    );
  }
  const recovered = await machine.must(`${ledgers} recover ${machine.disk}/pool`);
  const last = new Map(recovered.split('\n').map(parseEvent));

  const countLost = (before: string, after: string): number =>
    rounds
      .flatMap((events, index) => {
        const next = rounds[index + 1] ?? last;
        return databases.map(
          (name) => (events.get(`${before}.${name}`) ?? 0) - (next.get(`${after}.${name}`) ?? 0),
        );
      })
      .reduce((sum, lost) => sum + Math.max(0, lost), 0);
  notes.count('confirmed writes lost', countLost('confirmed', 'recovered'), 0);
  notes.count('writes missing from clones', countLost('cloned', 'clone'), 0);
  notes.count('bytes of reserved space released', releasedBytes, 0);
}

const powerCuts = {
  outcome:
    'MariaDB, SQLite and their clones keep every confirmed write, nothing hangs, and `xfs_repair -n` finds no damage',
  headline: /^confirmed writes lost/,
};

const rigCycle: readonly Stress[] = ['none', 'low-memory', 'none', 'full-pool', 'none'];

/** Four batches, so that an interrupted run keeps most of its results. */
export const loopFileCuts = [1, 2, 3, 4].map(
  (batch): Playable => ({
    ...powerCuts,
    id: 229 + batch,
    name: `pool-cuts-${batch}`,
    fault: `An XFS loop file loses power 25 times, including with low memory and a full pool (batch ${batch})`,
    packages: ledgerPackages,
    play: (notes) => cutRepeatedly(notes, rigMachine, Array.from({ length: 5 }, () => rigCycle).flat()),
  }),
);

export const loopFileKernels = ['bookworm', 'trixie'].map(
  (suite, index): Playable => ({
    ...powerCuts,
    id: 234 + index,
    name: `pool-debian-${12 + index}`,
    fault: `An XFS loop file loses power five times on Debian ${12 + index}'s kernel, including with low memory, a full pool, and a full disk after \`fstrim -a\``,
    play: (notes) =>
      cutRepeatedly(notes, qemuMachine(suite), ['full-disk', 'none', 'low-memory', 'full-pool', 'none']),
  }),
);

export const loopFileLatency: Playable = {
  id: 236,
  name: 'pool-latency',
  fault: 'One client commits to MariaDB and to SQLite, alternating between ext4 and an XFS loop file',
  outcome: 'Commits in the loop file take at most 25% or 0.3 ms longer, whichever is more',
  headline: /^extra µs/,
  packages: ledgerPackages,
  async play(notes) {
    const output = await timeOnThisMachine();
    const turns = output.split('\n').map(parseEvent);
    const medianMicros = (event: string): number => {
      const times = turns.flatMap(([name, ms]) => (name === event ? [ms] : [])).sort((a, b) => a - b);
      return Math.round((times[times.length >> 1] ?? Number.NaN) * 1_000);
    };

    for (const name of databases) {
      const [ext4, xfs] = [medianMicros(`ext4.${name}`), medianMicros(`xfs.${name}`)];
      notes.say(`${name}: ${ext4} µs per commit on ext4, ${xfs} µs in the loop file`);
      notes.count(`extra µs per ${name} commit`, xfs - ext4, Math.max(300, Math.round(ext4 / 4)));
    }
  },
};

/** A rig host's disk is itself a loop device, so this uses the machine's own disk, in private namespaces. */
async function timeOnThisMachine(): Promise<string> {
  const directory = mkdtempSync('/var/tmp/skep-pool-latency-');
  const script = `cd ${directory}
    findmnt -t ext4 -T . >&2 || { echo '/var/tmp is not on ext4' >&2; exit 1; }
    mount -t tmpfs tmpfs /run
    sh "$0" format "$PWD/pool.img" ${poolBytes} ${randomUUID()}
    sh "$0" mount "$PWD/pool.img" pool
    for path in ext4 pool/xfs; do /usr/bin/python3 "$1" create "$PWD/$path"; done
    /usr/bin/python3 "$1" time "$PWD/ext4" "$PWD/pool/xfs"`;

  try {
    const namespaces = ['--mount', '--net', '--pid', '--kill-child'];
    const result = await run('unshare', [...namespaces, 'sh', '-ec', script, ...scripts], {
      deadlineMs: hangMs,
    });
    if (result.code !== 0) throw new Error(result.stderr.slice(-3_000));
    return result.stdout;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
