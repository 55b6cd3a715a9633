/**
 * Sends an image of 500 MB from the engine of one host to four others, then twice with its small top layer changed. Beside
 * `skep image push`: `docker save | ssh HOST docker load` and a registry with TLS, both to all four hosts at once.
 * Only Skep syncs what has arrived.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { run, testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { addLayer, registryOn } from '../test/kit/images/host-images.ts';
import type { Rig } from '../test/kit/rig.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rigHere, rootOf } from './hosts/rig.ts';
import { sshBetween } from './hosts/ssh.ts';
import type { BenchOptions, Measured, Measurements } from './report.ts';

export const ratioOf = { figure: 'seconds', better: 'less' } as const;

const builder = 'h1';
const cells = ['h2', 'h3', 'h4', 'h5'];
/** Registries move several layers at once, so one large layer would not be fair to them. */
const largeLayers = 4;

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return await measureOnHosts('image', cells.length + 1, options);
  const rig = rigHere();
  const hosts = [builder, ...cells];
  const cluster = await foundCluster({ rig, hosts, servers: 1, program: programOnHosts() });
  const { address } = await registryOn(rig, builder, hosts);
  const [first, second, third] = await build(rig, `${address}/app`, options.quick ? 20e6 : 500e6);
  await sshBetween(rig, builder, cells);
  const onCells = (command: string) => Promise.all(cells.map((cell) => rig.must(cell, command)));

  async function contend(name: string, send: (image: string) => Promise<unknown>): Promise<Measurements> {
    const timed = async (image: string): Promise<number> => {
      // Nobody pays for what the one before has written.
      await shell('sync');
      const since = performance.now();
      await send(image);
      const seconds = (performance.now() - since) / 1_000;
      const idOf = `docker image inspect -f '{{.Id}}' ${image}`;
      const id = await rig.must(builder, idOf);
      if ((await onCells(idOf)).some((got) => got !== id)) throw new Error(`${name} brought another image`);
      options.say(`${name}: ${image} in ${seconds.toFixed(1)} s`);
      return seconds;
    };
    const figures = {
      seconds: await timed(first),
      changed_layer_seconds: await timed(second),
      changed_again_seconds: await timed(third),
    };
    await onCells(`docker rmi -f $(docker images -q ${address}/app | sort -u)`);
    return figures;
  }

  const ours = await contend('skep', (image) =>
    cluster.insist(['image', 'push', image, ...cells.flatMap((cell) => ['--cell', cell])]),
  );
  const docker = await contend('docker', (image) =>
    Promise.all(cells.map((to) => rig.must(builder, `docker save ${image} | ssh ${to} docker load`))),
  );
  const registry = await contend('registry', async (image) => {
    await rig.must(builder, `docker push -q ${image}`);
    await onCells(`docker pull -q ${image}`);
  });
  return { ours, peers: { docker, registry }, samples: 1 };
}

async function shell(command: string): Promise<void> {
  const { code, stderr } = await run('sh', ['-c', command], { deadlineMs: 180_000 });
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
}

/** Three images that differ in a top layer of 1 MB. */
async function build(rig: Rig, name: string, bytes: number): Promise<[string, string, string]> {
  const add = async (from: string, to: string, file: string, size: number): Promise<string> => {
    // It compresses to half, about as programs do.
    const data = randomBytes(size);
    for (let at = 0; at + 512 <= size; at += 512) data.copy(data, at + 256, at, at + 256);
    writeFileSync(`${rootOf(builder)}/root/data`, data);
    await addLayer(rig, builder, { from, to, name: file, command: 'cat data' });
    return to;
  };
  let base = testImage;
  for (let layer = 0; layer < largeLayers; layer++)
    base = await add(base, `${name}:base`, `large-${layer}`, bytes / largeLayers);
  const version = (tag: number) => add(base, `${name}:${tag}`, 'small', 1e6);
  return [await version(1), await version(2), await version(3)];
}
