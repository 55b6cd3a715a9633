/**
 * Measures the time from losing the leader to the next placement, for Skep, Swarm and Nomad separately on three rig
 * hosts. The leader is killed (Skep: agent and etcd; Swarm: dockerd; Nomad: its agent), stopped gracefully or powered
 * off. A new service is then requested from a survivor, with retries, and timed from the fault until it is
 * acknowledged, placed and running. Without a rig, measures only Skep's kill case on loopback.
 */
import { whyNoHosts } from '../test/kit/rig.ts';
import { measureEachAlone } from './hosts/alone.ts';
import { type Contender, insist, when, whenWhole } from './hosts/contender.ts';
import { measureOnLoopback } from './hosts/loopback-failover.ts';
import { isOnHosts, rig } from './hosts/rig.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

/** The time from the kill to the placement. */
export const ratioOf = { figure: 'seconds', better: 'less' } as const;

const hosts = ['h1', 'h2', 'h3'] as const;

const restart = (contender: Contender, host: string): Promise<void> => contender.startProcesses(host);

/** `strike` resolves once the leader is disabled or has been sent SIGTERM. */
const faults = {
  killed: {
    strike: (contender: Contender, host: string) => contender.stopProcesses(host, 'KILL'),
    mend: restart,
  },
  ended: {
    strike: (contender: Contender, host: string) => contender.stopProcesses(host, 'TERM'),
    mend: restart,
  },
  'without power': {
    // Drop its traffic immediately, instead of waiting for all its processes to die.
    strike: async (_contender: Contender, host: string) => void (await rig(['partition', host])),
    mend: async (_contender: Contender, host: string) => {
      await rig(['kill', host]);
      await rig(['heal', host]);
      await rig(['start', host], 180_000);
    },
  },
} as const;
type Fault = keyof typeof faults;

/** The timings of one failover, in seconds after the fault. */
interface Failover {
  readonly acknowledged: number;
  readonly placed: number;
  readonly running: number;
}

export async function measure(options: BenchOptions): Promise<Measured> {
  const reason = isOnHosts() ? undefined : await whyNoHosts();
  if (reason === undefined) return measureEachAlone('failover', hosts, options, measureOne);
  options.say(`on loopback and without peers, because ${reason}`);
  return measureOnLoopback(options);
}

async function measureOne(
  contender: Contender,
  samples: number,
  say: BenchOptions['say'],
): Promise<Measurements> {
  // Peers take up to a minute per fault, so the other faults are sampled only once for them.
  const others = contender.name === 'skep' ? samples : 1;
  const plan = (Object.keys(faults) as Fault[]).flatMap((fault) =>
    Array.from({ length: fault === 'killed' ? samples : others }, () => fault),
  );
  const found: Record<Fault, Failover[]> = { killed: [], ended: [], 'without power': [] };
  for (const [round, fault] of plan.entries()) {
    await whenWhole([contender]);
    const { took, mend } = await failOver(contender, fault, `web-${round}`);
    say(`${contender.name}: leader ${fault}: ${shown(took)}`);
    found[fault].push(took);
    if (round < plan.length - 1) await mend();
  }
  return summary(found);
}

function summary(found: Record<Fault, readonly Failover[]>): Measurements {
  const each = (fault: Fault, what: keyof Failover): number[] => found[fault].map((took) => took[what]);
  return {
    seconds: median(each('killed', 'placed')),
    max_seconds: Math.max(...each('killed', 'placed')),
    write_s: median(each('killed', 'acknowledged')),
    running_s: median(each('killed', 'running')),
    ended_seconds: median(each('ended', 'placed')),
    ended_max_seconds: Math.max(...each('ended', 'placed')),
    power_seconds: median(each('without power', 'placed')),
    power_max_seconds: Math.max(...each('without power', 'placed')),
    power_write_s: median(each('without power', 'acknowledged')),
    power_running_s: median(each('without power', 'running')),
  };
}

const shown = ({ acknowledged, placed, running }: Failover): string =>
  `acknowledged after ${acknowledged.toFixed(2)} s, placed ${placed.toFixed(2)} s, runs ${running.toFixed(2)} s`;

async function failOver(
  contender: Contender,
  fault: Fault,
  service: string,
): Promise<{ took: Failover; mend(): Promise<void> }> {
  const [survivor = ''] = contender.servers;
  const leader = await contender.leader(survivor);
  const [at = ''] = contender.servers.filter((host) => host !== leader);
  const startedAt = performance.now();
  await faults[fault].strike(contender, leader);
  // A leader that is shutting down may keep working briefly, so wait for its successor.
  if (fault === 'ended') await when('another one leads', async () => (await contender.leader(at)) !== leader);
  const acknowledgedAt = await insist(`${service} is acknowledged`, () =>
    contender.desire(service, 1, at, leader),
  );
  const placedAt = await when(
    `${service} has a host`,
    async () => (await contender.slots(service, at)).length === 1,
  );
  const runningAt = await when(`${service} runs`, async () =>
    (await contender.slots(service, at)).some((slot) => slot.running && slot.host !== leader),
  );
  const seconds = (until: number): number => (until - startedAt) / 1_000;
  return {
    took: { acknowledged: seconds(acknowledgedAt), placed: seconds(placedAt), running: seconds(runningAt) },
    async mend() {
      await faults[fault].mend(contender, leader);
      await insist(`${service} is removed`, () => contender.remove(service, at));
    },
  };
}
