/**
 * `npm run reliability -- [ROW…] [--seed N] [--keep] [--out FILE]`: makes five hosts, sets up three servers and two
 * cells on them by the commands of the manual, plays the rows of the fault list, and prints what was measured as
 * Markdown. Removes everything it made, unless told to keep it for the next run. Status 1 when a row fell short.
 * The rows of vm/ follow, on one host with a kernel of its own, and then those of engines/.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { cpus, release as kernel, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { releaseFactory } from '../kit/install/release.ts';
import { engineRows, playEngine } from './engines/rows.ts';
import { followRow, playFollow } from './follow/rows.ts';
import { hostAddRow, playHostAdd } from './getting-started/host-add.ts';
import { gettingStartedRow, playGettingStarted } from './getting-started/rows.ts';
import { hosts, openCluster, prepareHost, servers } from './hosts/cluster.ts';
import { followEngines } from './hosts/engines.ts';
import { countMarks } from './hosts/marks.ts';
import { clientNetwork, rig, rigFolder, rootOf, tryRig } from './hosts/rig.ts';
import { currentRevision, watchStore } from './hosts/store-watch.ts';
import { isolationRow, playIsolation } from './isolation/rows.ts';
import { longRunRow, playLongRun } from './long-run.ts';
import { meshUpkeepRow, playMeshUpkeep } from './mesh/host-add.ts';
import { meshRow, playMesh } from './mesh/rows.ts';
import { drillRow, playDrill } from './rehearsals/drill.ts';
import { playRehearsal, rehearsalRow } from './rehearsals/migration.ts';
import { playRestic, resticRow } from './restic/rows.ts';
import type { Lab } from './row.ts';
import { rows, setUp } from './rows/all.ts';
import { type Played, play } from './session.ts';
import { playSinks, sinksRow } from './sinks/rows.ts';
import { isGood, markdown } from './table.ts';
import { playUpkeep, upkeepRows } from './upkeep/rows.ts';
import { meshVmRow, playMeshOnVm } from './vm/mesh.ts';
import { vmRows } from './vm/rows.ts';
import { playOnVm } from './vm/session.ts';
import { playWatchedImages, watchedImagesRow } from './watched-images.ts';

const here = fileURLToPath(import.meta.url);
const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  version: string;
};
const nextVersion = manifest.version.replace(/\d+$/, (patch) => String(Number(patch) + 1));
const releasesIn = (folder: string) =>
  [manifest.version, nextVersion].map((version) =>
    join(folder, `skep-${version}-linux-${process.arch}.run`),
  ) as [string, string];
const releaseFolder = join(rigFolder, 'releases');
const releases = releasesIn(releaseFolder);

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    keep: { type: 'boolean', default: false },
    out: { type: 'string' },
    list: { type: 'boolean', default: false },
    /** Given by the outer half to the inner one, which runs in the network of the rig's client. */
    inside: { type: 'boolean', default: false },
  },
});

const isWanted = ({ id }: { readonly id: number }): boolean =>
  positionals.length === 0 || positionals.includes(String(id));

/** The machine's load average before each row: a figure is worth as much as what else was to be done. */
const loads: number[] = [];
let isInterrupted = false;

/** Makes the hosts, then runs the other half where it reaches them; whatever happens, they go. */
async function outside(): Promise<number> {
  const checked = await tryRig(['check']);
  if (checked.code !== 0) {
    process.stderr.write(checked.stderr);
    return 2;
  }
  let child: ChildProcess | undefined;
  for (const name of ['SIGINT', 'SIGTERM'] as const)
    process.on(name, () => {
      isInterrupted = true;
      child?.kill(name);
    });
  try {
    if (!existsSync(releases[1])) {
      await rig('down');
      await rig('up', String(hosts.length));
      // With the weight of one process, a busy machine starves five hosts beyond what any lease bears.
      await rig('weigh', String(hosts.length * 4));
      makeReleases(releaseFolder);
    }
    const words = [`--net=${clientNetwork}`, process.execPath, here, '--inside', ...process.argv.slice(2)];
    child = spawn('nsenter', words, { stdio: 'inherit' });
    const [code] = (await once(child, 'exit')) as [number | null];
    return code ?? 1;
  } finally {
    if (!flags.keep) await rig('down');
  }
}

/** The release of this checkout, and the same with the next number. */
function makeReleases(folder: string): void {
  process.stderr.write('making two releases\n');
  const factory = releaseFactory();
  try {
    mkdirSync(folder, { recursive: true });
    for (const [at, version] of [manifest.version, nextVersion].entries()) {
      cpSync(factory.whole(version), releasesIn(folder)[at] as string);
    }
  } finally {
    factory.remove();
  }
}

async function inside(): Promise<number> {
  const seed = Number(flags.seed);
  const folder = mkdtempSync(join(tmpdir(), 'skep-reliability-'));
  const played: Played[] = [];
  try {
    const isNew = !existsSync(join(rootOf('h5') ?? '/nowhere', 'usr/local/bin/skep'));
    if (isNew) {
      for (const host of hosts) prepareHost(host, releases[0]);
      loads.push(loadavg()[0] ?? 0);
      played.push(await setUp(releases[0]));
      if (played.some(({ failure }) => failure !== undefined)) return report(played, seed);
    }
    const cluster = await openCluster(folder);
    const from = isNew ? 1 : (await currentRevision(cluster.store, servers)) + 1;
    const lab: Lab = {
      cluster,
      releases,
      store: watchStore(cluster.store, servers, from),
      engines: followEngines(hosts),
      marks: await countMarks(),
    };
    try {
      for (const row of rows.filter(isWanted)) {
        loads.push(loadavg()[0] ?? 0);
        played.push(await play(lab, row, seed));
        // A run takes half an hour: what is known by then is not lost with the rest.
        if (flags.out !== undefined) writeFileSync(flags.out, reportText(played, seed));
      }
    } finally {
      lab.marks.stop();
      await Promise.all([lab.store.stop(), lab.engines.stop()]);
    }
    return report(played, seed);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function reportText(played: readonly Played[], seed: number): string {
  const [cpu] = cpus();
  const load = `load ${Math.min(...loads).toFixed(0)} to ${Math.max(...loads).toFixed(0)}`;
  const on = `${cpus().length} cores (${cpu?.model ?? 'unknown'}), kernel ${kernel()}, five hosts in namespaces of one machine, ${load}`;
  return markdown(played, `Seed ${seed}, ${new Date().toISOString().slice(0, 16)} UTC, ${on}.`);
}

function report(played: readonly Played[], seed: number): number {
  const text = reportText(played, seed);
  process.stdout.write(text);
  if (flags.out !== undefined) writeFileSync(flags.out, text);
  return played.every(isGood) ? 0 : 1;
}

/** For the rows that follow those of the five hosts. */
function reportMore(played: readonly Played[], where: string): number {
  const text = markdown(played, `${new Date().toISOString().slice(0, 16)} UTC, ${where}.`);
  process.stdout.write(text);
  if (flags.out !== undefined) appendFileSync(flags.out, `\n${text}`);
  return played.every(isGood) ? 0 : 1;
}

async function onVm(): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-reliability-'));
  try {
    makeReleases(folder);
    const files = { folder, releases: releasesIn(folder) };
    const played = vmRows.some(isWanted) ? await playOnVm(vmRows.filter(isWanted), files, flags.keep) : [];
    if (isWanted(meshVmRow) && !isInterrupted) played.push(await playMeshOnVm(files, flags.keep));
    return reportMore(played, 'one host in QEMU');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function onEngines(): Promise<number> {
  const played: Played[] = [];
  for (const row of engineRows.filter(isWanted)) if (!isInterrupted) played.push(await playEngine(row));
  return reportMore(played, 'each engine in namespaces of this machine');
}

const withSystemd = 'hosts with systemd in namespaces of this machine';

async function onSystemdHosts(): Promise<number> {
  const factory = releaseFactory();
  try {
    const played = await playUpkeep(upkeepRows.filter(isWanted), factory.whole(manifest.version));
    return reportMore(played, withSystemd);
  } finally {
    factory.remove();
  }
}

const onTwoHosts = 'two hosts in namespaces of this machine';

async function onMesh(): Promise<number> {
  const factory = releaseFactory();
  try {
    const played = await playMesh(factory.whole(manifest.version));
    return reportMore([played], 'four hosts in namespaces of this machine, with wireguard-go');
  } finally {
    factory.remove();
  }
}

/** Each kind of row gets its hosts in turn. Row 0 is the installation of the five. */
async function everything(): Promise<number> {
  if (flags.out !== undefined) writeFileSync(flags.out, '');
  const others = [
    ...(isWanted(resticRow) ? [async () => reportMore([playRestic()], 'this machine')] : []),
    ...(isWanted(sinksRow) ? [async () => reportMore([await playSinks()], 'this machine')] : []),
    ...([...vmRows, meshVmRow].some(isWanted) ? [onVm] : []),
    ...(engineRows.some(isWanted) ? [onEngines] : []),
    ...(isWanted(isolationRow)
      ? [async () => reportMore([await playIsolation()], 'three hosts in namespaces of this machine')]
      : []),
    ...(isWanted(rehearsalRow) ? [async () => reportMore([await playRehearsal()], onTwoHosts)] : []),
    ...(isWanted(drillRow) ? [async () => reportMore([await playDrill()], onTwoHosts)] : []),
    ...(isWanted(longRunRow) ? [async () => reportMore([playLongRun()], 'this machine')] : []),
    ...(isWanted(meshRow) ? [onMesh] : []),
    ...(isWanted(meshUpkeepRow) ? [async () => reportMore([await playMeshUpkeep()], withSystemd)] : []),
    ...(isWanted(gettingStartedRow)
      ? [async () => reportMore([await playGettingStarted()], withSystemd)]
      : []),
    ...(isWanted(hostAddRow) ? [async () => reportMore([await playHostAdd()], withSystemd)] : []),
    ...(upkeepRows.some(isWanted) ? [onSystemdHosts] : []),
    ...(isWanted(followRow)
      ? [async () => reportMore([await playFollow()], 'three hosts in namespaces of this machine')]
      : []),
    ...(isWanted(watchedImagesRow)
      ? [async () => reportMore([await playWatchedImages()], 'this machine')]
      : []),
  ];
  let status = others.length === 0 || [{ id: 0 }, ...rows].some(isWanted) ? await outside() : 0;
  for (const other of others) if (!isInterrupted) status = Math.max(status, await other());
  return status;
}

if (flags.list) {
  for (const { id, fault } of [
    ...rows,
    resticRow,
    sinksRow,
    ...vmRows,
    meshVmRow,
    ...engineRows,
    isolationRow,
    rehearsalRow,
    drillRow,
    longRunRow,
    meshRow,
    meshUpkeepRow,
    gettingStartedRow,
    hostAddRow,
    watchedImagesRow,
    ...upkeepRows,
    followRow,
  ])
    process.stdout.write(`${String(id).padStart(2)}  ${fault}\n`);
} else {
  process.exitCode = flags.inside ? await inside() : await everything();
}
