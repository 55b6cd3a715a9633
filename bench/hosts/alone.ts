/**
 * Runs each contender in turn on fresh hosts. On shared hosts, a fault would hit all of them and they would interfere:
 * a leaderless Swarm blocks Docker's networks.
 */
import { buildBundle } from '../bundle.ts';
import type { BenchOptions, Measured, Measurements } from '../report.ts';
import type { Contender } from './contender.ts';
import { nomadOnHosts, nomadProgram } from './nomad.ts';
import { isOnHosts, measureOnHosts } from './rig.ts';
import { skepOnHosts } from './skep.ts';
import { swarmOnHosts } from './swarm.ts';

const founders = { skep: skepOnHosts, swarm: swarmOnHosts, nomad: nomadOnHosts };
/** Tells the measuring process which contender to run. */
const turnVariable = 'SKEP_BENCH_CONTENDER';

export async function measureEachAlone(
  bench: string,
  hosts: readonly string[],
  options: BenchOptions,
  measureOne: (contender: Contender, samples: number, say: BenchOptions['say']) => Promise<Measurements>,
): Promise<Measured> {
  if (isOnHosts()) {
    const samples = options.quick ? 1 : 3;
    const contender = await founders[process.env[turnVariable] as Contender['name']](hosts);
    return { ours: await measureOne(contender, samples, options.say), peers: {}, samples };
  }
  const bundle = await buildBundle();
  const turn = (name: Contender['name']): Promise<Measured> => {
    process.env[turnVariable] = name;
    return measureOnHosts(bench, hosts.length, options, bundle);
  };
  if (nomadProgram === undefined) options.say('nomad is not on the PATH, so it is left out');
  try {
    const skep = await turn('skep');
    const swarm = await turn('swarm');
    const nomad = nomadProgram && (await turn('nomad'));
    return { ...skep, peers: { swarm: swarm.ours, ...(nomad && { nomad: nomad.ours }) } };
  } finally {
    bundle.remove();
  }
}
