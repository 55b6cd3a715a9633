/**
 * Sends a 500 MB image from one host's engine to four others, then again with its small top layer changed. Compares
 * `skep image push` with `docker save | ssh HOST docker load` and with a TLS registry, both to all four hosts in
 * parallel. Only Skep syncs to disk, so `synced_seconds` adds a sync to each. Everything also runs at a tenth of the
 * size, which is all that `--quick` does.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { run, testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { addLayer, registryOn } from '../test/kit/images/host-images.ts';
import type { Rig } from '../test/kit/rig.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere, rootOf } from './hosts/rig.ts';
import { sshBetween } from './hosts/ssh.ts';
import { forgetPeak, peakMb, peakMbDuring, watchCpu } from './hosts/usage.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'seconds', better: 'less' } as const;

const builder = 'h1';
const cells = ['h2', 'h3', 'h4', 'h5'];
const hosts = [builder, ...cells];
const imageBytes = 500e6;
/** Registries move several layers at once, so one large layer would not be fair to them. */
const largeLayers = 4;
const laterChanges = 3;

type Send = (image: string) => Promise<unknown>;

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return await measureOnHosts('image', hosts.length, options);
  const rig = rigHere();
  await foundCluster({ rig, hosts, servers: 1, program: programOnHosts() });
  const { address } = await registryOn(rig, builder, hosts);
  await sshBetween(rig, builder, cells);
  const tenth = await measureSize(`${address}/tenth`, imageBytes / 10, options);
  if (options.quick) return tenth;
  const whole = await measureSize(`${address}/app`, imageBytes, options);
  const both = (large: Measurements, small: Measurements = {}): Measurements => ({
    ...large,
    ...Object.fromEntries(Object.entries(small).map(([figure, value]) => [`tenth_${figure}`, value])),
  });
  const peers = Object.entries(whole.peers).map(([who, figures]) => [who, both(figures, tenth.peers[who])]);
  return { ours: both(whole.ours, tenth.ours), peers: Object.fromEntries(peers), samples: 1 };
}

async function measureSize(name: string, bytes: number, { say }: BenchOptions): Promise<Measured> {
  const rig = rigHere();
  const images = await build(rig, name, bytes);
  const push = [...programOnHosts(), 'image push', ...cells.map((cell) => `--host ${cell}`)].join(' ');
  let commandMb = 0;
  for (const host of hosts) forgetPeak(host, 'agent');
  const skep = await contend('skep', images, say, async (image) => {
    // The installed launcher sets a compile cache too.
    const pushed = rig.must(
      builder,
      `echo $$ >/run/push.pid; NODE_COMPILE_CACHE=/root/cache exec ${push} ${image}`,
    );
    commandMb = Math.max(commandMb, await peakMbDuring(pushed, builder, 'push'));
  });
  const memory = {
    command_mb: commandMb,
    server_mb: peakMb(builder, 'agent'),
    cell_mb: Math.max(...cells.map((cell) => peakMb(cell, 'agent'))),
  };
  const registry = await contend('registry', images, say, async (image) => {
    await rig.must(builder, `docker push -q ${image}`);
    await onCells(`docker pull -q ${image}`);
  });
  // `docker save` sends the whole image each time, so later changes would take just as long.
  const docker = await contend('docker', images.slice(0, 2), say, (image) =>
    Promise.all(cells.map((to) => rig.must(builder, `docker save ${image} | ssh ${to} docker load`))),
  );
  return { ours: { ...skep, ...memory }, peers: { docker, registry }, samples: 1 };
}

async function contend(
  who: string,
  images: readonly string[],
  say: BenchOptions['say'],
  send: Send,
): Promise<Measurements> {
  const turns: { seconds: number; synced: number }[] = [];
  for (const image of images) {
    // Flush the previous round's writes, so that they do not affect this one.
    await shell('sync');
    const [since, cpu] = [performance.now(), watchCpu(hosts)];
    await send(image);
    const seconds = (performance.now() - since) / 1_000;
    say(`${who}: ${image} in ${seconds.toFixed(2)} s; CPU seconds: ${cpu()}`);
    await onCells('sync -f /var/lib/docker');
    turns.push({ seconds, synced: (performance.now() - since) / 1_000 });
    const idOf = `docker image inspect -f '{{.Id}}' ${image}`;
    const id = await rigHere().must(builder, idOf);
    if ((await onCells(idOf)).some((got) => got !== id)) throw new Error(`${who} brought another image`);
  }
  await onCells(`docker rmi -f $(docker image inspect -f '{{.Id}}' ${images.join(' ')})`);
  const [seconds = 0, changed = 0, ...later] = turns.map((turn) => turn.seconds);
  return {
    seconds,
    synced_seconds: turns[0]?.synced ?? 0,
    changed_layer_seconds: changed,
    ...(later.length > 0 && { changed_again_seconds: median(later) }),
  };
}

const onCells = (command: string) => Promise.all(cells.map((cell) => rigHere().must(cell, command)));

async function shell(command: string): Promise<void> {
  const { code, stderr } = await run('sh', ['-c', command], { deadlineMs: 180_000 });
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
}

/** Images that differ in a top layer of 1 MB. */
async function build(rig: Rig, name: string, bytes: number): Promise<string[]> {
  const add = async (from: string, to: string, file: string, size: number): Promise<string> => {
    // The data compresses to about half, like typical binaries.
    const data = randomBytes(size);
    for (let at = 0; at + 512 <= size; at += 512) data.copy(data, at + 256, at, at + 256);
    writeFileSync(`${rootOf(builder)}/root/data`, data);
    await addLayer(rig, builder, { from, to, name: file, command: 'cat data' });
    return to;
  };
  let base = testImage;
  for (let layer = 0; layer < largeLayers; layer++)
    base = await add(base, `${name}:base`, `large-${layer}`, bytes / largeLayers);
  const versions: string[] = [];
  for (let tag = 1; tag <= 2 + laterChanges; tag++)
    versions.push(await add(base, `${name}:${tag}`, 'small', 1e6));
  return versions;
}
