/**
 * Ten web servers run on five rig hosts, and a non-voting host loses power. Its network is cut first, so no peer gets a
 * FIN. Timed until the loss is detected, and until all replacements are placed and answer HTTP. A host is also
 * partitioned until its instances are replaced, and timed from its return until each index has exactly one container.
 * Skep, Swarm and Nomad run separately.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { measureEachAlone } from './hosts/alone.ts';
import { answers, type Contender, insist, type Slot, when, whenWhole } from './hosts/contender.ts';
import { addressOf, rig } from './hosts/rig.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'running_s', better: 'less' } as const;

const hosts = ['h1', 'h2', 'h3', 'h4', 'h5'] as const;
/** Non-voting hosts, because this measures the loss of a cell. `failover` measures the loss of a leader. */
const victims = ['h4', 'h5'] as const;
const instances = 10;
const asked = 'h1';
/** The minimum length of the partition, because recovery time depends on it. */
const cutMs = 16_000;

interface Loss {
  readonly noticed: number;
  readonly placed: number;
  readonly running: number;
}

export function measure(options: BenchOptions): Promise<Measured> {
  return measureEachAlone('lost-host', hosts, options, measureOne);
}

async function measureOne(
  contender: Contender,
  samples: number,
  say: BenchOptions['say'],
): Promise<Measurements> {
  await whenWhole([contender]);
  const returned = await loseCable(contender, victims[1], 'cable');
  say(`${contender.name}: ${victims[1]} is back: one of each index after ${returned.toFixed(2)} s`);
  const power: Loss[] = [];
  for (let round = 0; round < samples; round++) {
    const [victim, service] = [victims[round % victims.length] ?? victims[0], `power-${round}`];
    await whenWhole([contender]);
    const loss = await losePower(contender, victim, service);
    say(`${contender.name}: ${victim} without power: ${shown(loss)}`);
    power.push(loss);
    if (round === samples - 1) break;
    await rig(['start', victim], 180_000);
    // A host that is still starting may miss the removal.
    await whenWhole([contender]);
    await removeAll(contender, service);
  }
  return summary(power, returned);
}

const shown = ({ noticed, placed, running }: Loss): string =>
  `known after ${noticed.toFixed(2)} s, placed anew ${placed.toFixed(2)} s, all answer ${running.toFixed(2)} s`;

function summary(power: readonly Loss[], returned: number): Measurements {
  const running = power.map((loss) => loss.running);
  return {
    noticed_s: median(power.map((loss) => loss.noticed)),
    max_noticed_s: Math.max(...power.map((loss) => loss.noticed)),
    placed_s: median(power.map((loss) => loss.placed)),
    running_s: median(running),
    max_running_s: Math.max(...running),
    returned_s: returned,
    max_returned_s: returned,
  };
}

async function losePower(contender: Contender, victim: string, service: string): Promise<Loss> {
  await startAll(contender, service);
  const cutAt = performance.now();
  const cut = rig(['kill', victim]);
  const loss = await watchLoss(contender, victim, service, cutAt);
  await cut;
  return loss;
}

async function loseCable(contender: Contender, victim: string, service: string): Promise<number> {
  await startAll(contender, service);
  const cutAt = performance.now();
  await rig(['partition', victim]);
  await watchLoss(contender, victim, service, cutAt);
  await sleep(Math.max(0, cutAt + cutMs - performance.now()));
  const healedAt = performance.now();
  await rig(['heal', victim]);
  const single = await when('one container of each index', async () => {
    const running = await Promise.all(hosts.map((host) => contender.containers(service, host)));
    const indexes = running.flat();
    return indexes.length === instances && new Set(indexes).size === instances;
  });
  await removeAll(contender, service);
  return (single - healedAt) / 1_000;
}

/** Starts the service and waits until every instance responds. */
async function startAll(contender: Contender, service: string): Promise<void> {
  await insist(`${service} is acknowledged`, () => contender.desire(service, instances, asked));
  await when(`${service} answers`, async () => {
    const slots = await contender.slots(service, asked);
    return slots.length === instances && (await allAnswer(slots));
  });
}

async function removeAll(contender: Contender, service: string): Promise<void> {
  await insist(`${service} is removed`, () => contender.remove(service, asked));
  await when(`the containers of ${service} are gone`, async () => {
    const running = await Promise.all(hosts.map((host) => contender.containers(service, host)));
    return running.flat().length === 0;
  });
}

/** Times the recovery from a lost host, in seconds after the host was cut off. */
async function watchLoss(
  contender: Contender,
  victim: string,
  service: string,
  cutAt: number,
): Promise<Loss> {
  const lost = (await contender.slots(service, asked)).filter((slot) => slot.host === victim);
  if (lost.length === 0) throw new Error(`${victim} had nothing of ${service}: nothing to measure`);
  const indexes = new Set(lost.map((slot) => slot.index));
  const anew = async (): Promise<Slot[]> =>
    (await contender.slots(service, asked)).filter((slot) => indexes.has(slot.index) && slot.host !== victim);
  const noticed = when(`${contender.name} knows that ${victim} is lost`, () =>
    contender.isLost(victim, asked),
  );
  const placed = when('every replacement has a host', async () => (await anew()).length === indexes.size);
  const running = when('every replacement answers', async () => {
    const slots = await anew();
    return slots.length === indexes.size && (await allAnswer(slots));
  });
  const seconds = (await Promise.all([noticed, placed, running])).map((at) => (at - cutAt) / 1_000);
  const [noticedS, placedS, runningS] = seconds as [number, number, number];
  return { noticed: noticedS, placed: placedS, running: runningS };
}

async function allAnswer(slots: readonly Slot[]): Promise<boolean> {
  if (!slots.every((slot) => slot.running && slot.port !== undefined)) return false;
  const heard = await Promise.all(slots.map((slot) => answers(addressOf(slot.host), slot.port ?? 0)));
  return heard.every((ok) => ok);
}
