/**
 * Updates ten instances under HTTP load, alternating between Skep and Swarm on the same three rig hosts. Both replace
 * one instance at a time, start-first, a second apart. Timed from the request until all ten are updated and serving.
 */
import { startHttpLoad } from '../test/kit/routes/http-load.ts';
import { insist, type Updater, when, whenWhole } from './hosts/contender.ts';
import { isOnHosts, measureOnHosts } from './hosts/rig.ts';
import { skepOnHosts } from './hosts/skep.ts';
import { swarmOnHosts } from './hosts/swarm.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'seconds', better: 'less' } as const;

const hosts = ['h1', 'h2', 'h3'] as const;
const instances = 10;

interface Updated {
  readonly seconds: number;
  readonly failed: number;
}

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return measureOnHosts('update', hosts.length, options);
  const samples = options.quick ? 1 : 3;
  const contenders = [await skepOnHosts(hosts), await swarmOnHosts(hosts)];
  const found = new Map<string, Updated[]>(contenders.map(({ name }) => [name, []]));
  for (let round = 0; round < samples; round++) {
    for (const contender of contenders) {
      await whenWhole(contenders);
      found.get(contender.name)?.push(await updateOne(contender, `web-${round}`, options.say));
    }
  }
  const figures = (name: string): Measurements => {
    const all = found.get(name) ?? [];
    return {
      seconds: median(all.map(({ seconds }) => seconds)),
      failed_requests: all.reduce((sum, { failed }) => sum + failed, 0),
    };
  };
  return { ours: figures('skep'), peers: { swarm: figures('swarm') }, samples };
}

async function updateOne(contender: Updater, service: string, say: BenchOptions['say']): Promise<Updated> {
  const [at = ''] = contender.servers;
  await insist(`${service} is acknowledged`, () => contender.desire(service, instances, at));
  await when(`${service} serves`, async () => (await contender.served(service, at)).length === instances);
  const load = startHttpLoad(() => contender.served(service, at));
  const startedAt = performance.now();
  await contender.update(service, at);
  const endedAt = await when(
    `${service} is updated`,
    async () => (await contender.renewed(service, at)) === instances,
  );
  await load.stop();
  const seconds = (endedAt - startedAt) / 1_000;
  const { asked, failed } = load;
  say(`${contender.name}: ${seconds.toFixed(1)} s; ${failed.length} of ${asked} requests failed`);
  for (const failure of failed.slice(0, 5)) say(`  ${failure}`);
  await insist(`${service} is removed`, () => contender.remove(service, at));
  return { seconds, failed: failed.length };
}
