/**
 * A host is lost: five hosts of test/rig, ten web servers on them, and one host without a vote that loses its power.
 * Clock: from the power cut (the cable goes first, so that nobody gets a FIN) until the loss is known, until every
 * replacement has a host, and until every one of them answers HTTP. A host also loses only its cable, until
 * its instances are replaced, and gets it back: until exactly one container of each index runs. Skep, Swarm and Nomad
 * each run alone.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { measureEachAlone } from './hosts/alone.ts';
import { answers, type Contender, insist, type Slot, when, whenWhole } from './hosts/contender.ts';
import { addressOf, rig } from './hosts/rig.ts';
import { type BenchOptions, type Measured, type Measurements, median } from './report.ts';

export const ratioOf = { figure: 'running_s', better: 'less' } as const;

const hosts = ['h1', 'h2', 'h3', 'h4', 'h5'] as const;
/** Without a vote: what is measured is the loss of a cell, not of a leader (that is `failover`). */
const victims = ['h4', 'h5'] as const;
const instances = 10;
const asked = 'h1';
/** The shortest cut: the way back depends on how long it was. */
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

/** Everything runs, answers, and the hosts have their share. */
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

/** In seconds after the cut. */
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
