/** Scenarios 10 to 13, 22 and 28: hosts with containers are lost, partitioned or reconnected. */

import { signalAgent, startAgent } from '../hosts/cluster.ts';
import { powerCutAt, rig, shell } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

interface Claim {
  readonly state: string;
  readonly presence: string;
  readonly cellId?: string;
}

const isActual = (guid: string, key: string): boolean => key.startsWith(`/skep/v1/actual/${guid}/`);

/** Waits until the first instance of the LRP has lost its cell. */
const countsAsLost = (row: Row, guid: string, what: string, from: number) =>
  row.changed(
    what,
    30_000,
    from,
    ({ key, value }) => isActual(guid, key) && key.endsWith('/suspect') && value !== undefined,
  );

/** Measures the time until the loss is detected, and until all the host's instances are rescheduled and running. */
async function measuresLoss(
  row: Row,
  guid: string,
  host: string,
  from: number,
  lostCount: number,
): Promise<void> {
  const claims = (): { at: number; key: string; claim: Claim }[] =>
    row.lab.store
      .history()
      .changes.flatMap(({ key, value, seenAt }) =>
        seenAt >= from && isActual(guid, key) && value !== undefined
          ? [{ at: seenAt, key, claim: JSON.parse(value) as Claim }]
          : [],
      );
  const suspect = await countsAsLost(row, guid, `${host} counts as lost`, from);
  row.time(`${host} gone → detected`, suspect.seenAt - from, 10_000);
  await row.took('all run elsewhere', from, 60_000, async () => {
    const rows = await row.instances(guid);
    const good = rows.filter((r) => r.state === 'RUNNING' && r.presence === 'ORDINARY' && r.cellId !== host);
    if (good.length < rows.filter((r) => r.presence === 'ORDINARY').length) throw new Error('not all');
  });
  const asked = claims().filter(({ claim }) => claim.state === 'CLAIMED' && claim.cellId !== host);
  const running = claims().filter(({ claim }) => claim.state === 'RUNNING' && claim.presence === 'ORDINARY');
  row.time(
    'detected → all replacements placed',
    Math.max(0, ...asked.map(({ at }) => at)) - suspect.seenAt,
    1_000,
  );

  // Detection depends on the lease, but starting containers depends on the machine.
  const { slowdown } = row.lab;
  row.time(
    `gone → all ${lostCount} run elsewhere, with a slowdown of ${slowdown.toFixed(1)}`,
    Math.max(0, ...running.map(({ at }) => at)) - from,
    Math.round(7 + 3 * slowdown) * 1_000,
  );
}

async function countOn(row: Row, guid: string, host: string): Promise<number> {
  return (await row.instances(guid)).filter(({ cellId }) => cellId === host).length;
}

export const cellLost: RowDefinition = {
  id: 10,
  name: 'cell-lost',
  fault: 'A host loses power',
  outcome: 'All its instances restart on other hosts',
  headline: /run elsewhere/,
  async play(row) {
    const steady = await row.runs('steady', 20);
    const had = await countOn(row, steady, 'h5');
    const start = await row.cutPower('h5');
    await measuresLoss(row, steady, 'h5', powerCutAt('h5'), had);
    await start();
    await row.lab.cluster.whole();
  },
};

/** Registered as a possible loss, because on a busy machine the partition can outlast the lease. */
async function cutFor(row: Row, ms: number): Promise<void> {
  const back = row.lose('h4');
  await rig('partition', 'h4');
  await row.wait(ms);
  await rig('heal', 'h4');
  back();
}

export const blips: RowDefinition = {
  id: 11,
  name: 'cell-flaps',
  fault: 'A host repeatedly disconnects for 2 s, and its agent hangs for 3 s',
  outcome: 'No container restarts',
  headline: /^restarts/,
  async play(row) {
    await row.runs('steady', 10);
    const from = Date.now();
    while (Date.now() < from + 60_000) {
      await cutFor(row, 2_000);
      await row.wait(2_000);
    }
    row.count('restarts in 60 s of flaps of 2 s', row.restarts(from), 0);
    const stoppedAt = Date.now();
    await signalAgent('h5', 'STOP', false);
    await row.wait(3_000);
    await signalAgent('h5', 'CONT', false);
    await cutFor(row, 3_500);
    await row.wait(5_000);
    row.count('restarts by an agent that hung for 3 s, and a cut of 3.5 s', row.restarts(stoppedAt), 0);
    const killedAt = Date.now();
    await signalAgent('h4', 'KILL', false);
    await startAgent('h4');
    await row.wait(8_000);
    row.count('restarts caused by an agent crash', row.restarts(killedAt), 0);
  },
};

export const zombie: RowDefinition = {
  id: 12,
  name: 'cell-returns',
  fault: 'A host disconnects and later returns',
  outcome: 'Its instances restart elsewhere, and duplicates are stopped when it returns',
  headline: /run elsewhere/,
  async play(row) {
    const steady = await row.runs('steady', 15);
    const had = await countOn(row, steady, 'h4');
    const from = Date.now();
    const back = row.lose('h4');
    await rig('partition', 'h4');
    await measuresLoss(row, steady, 'h4', from, had);
    const twice = (await row.lab.engines.running()).filter(({ guid }) => guid === steady).length;
    row.count('containers while it is cut off: it runs on', twice, 15 + had, true);
    const healedAt = Date.now();
    await rig('heal', 'h4');
    const single = await row.took('one container per instance', healedAt, 60_000, async () => {
      const running = (await row.lab.engines.running()).filter(({ guid }) => guid === steady);
      if (running.length !== 15) throw new Error(`${running.length} run`);
    });
    row.time('healed → exactly one container per instance', single, 10_000);
    const kept = (await row.lab.engines.running()).filter(
      ({ guid, host }) => guid === steady && host === 'h4',
    );
    row.count('old containers that stayed although they were replaced', kept.length, 0);
    await row.lab.cluster.whole();
    back();
  },
};

export const asymmetric: RowDefinition = {
  id: 13,
  name: 'cell-half-connected',
  fault: 'A host has partial or one-way connectivity',
  outcome: 'Nothing restarts while any server can hear it. Otherwise, its instances are replaced',
  headline: /exactly one container/,
  async play(row) {
    const steady = await row.runs('steady', 10);
    let from = Date.now();
    for (const other of ['h2', 'h3']) await rig('partition', 'h4', other);
    await row.wait(12_000);
    await rig('heal');
    row.count('restarts: a cell reaches one server of three for 12 s', row.restarts(from), 0);
    from = Date.now();
    await rig('partition', 'h4', 'h5');
    await row.wait(8_000);
    await rig('heal');
    row.count('restarts: two cells do not reach each other', row.restarts(from), 0);
    for (const [what, pairs] of [
      ['nothing of it arrives', servers.map((server) => ['h5', server])],
      ['nothing arrives at it', servers.map((server) => [server, 'h5'])],
    ] as const) {
      await row.lab.cluster.whole();
      const had = await countOn(row, steady, 'h5');
      from = Date.now();
      const back = row.lose('h5');
      for (const pair of pairs) await rig('partition', ...pair, '--oneway');
      await row.wait(20_000);
      row.count(`${what}, 20 s: containers started instead of its ${had}`, row.restarts(from), had);
      const healedAt = Date.now();
      await rig('heal');
      const single = await row.took('one container per instance', healedAt, 60_000, async () => {
        const running = (await row.lab.engines.running()).filter(({ guid }) => guid === steady);
        if (running.length !== 10) throw new Error(`${running.length} run`);
      });
      row.time('healed → exactly one container per instance', single, 10_000);
      await row.lab.cluster.whole();
      back();
      await row.wait(2_000);
    }
  },
};

const servers = ['h1', 'h2', 'h3'] as const;

export const massLoss: RowDefinition = {
  id: 22,
  name: 'most-cells-lost',
  fault: 'Three of five hosts fail at once',
  outcome: 'Replacement pauses until they return or the failure is confirmed',
  headline: /returned → recovered/,
  async play(row) {
    const steady = await row.runs('steady', 15);
    const leader = await row.leader();
    const follower = servers.find((server) => server !== leader) as string;
    const victims = [follower, 'h4', 'h5'];
    let from = Date.now();
    let backs = victims.map((host) => row.lose(host));
    await Promise.all(victims.map((host) => rig('partition', host)));
    await row.wait(20_000);
    // Leases expire up to 2 s apart, so two cells' instances may be replaced before the third loss reveals a mass
    // outage.
    const paused = row.restarts(from);
    row.count('started elsewhere in 20 s, of those of three cells: then replacement is paused', paused, 6);
    const status = await row.lab.cluster.anyStatus();
    row.holds(
      'the status says so',
      /storm|at once|paus/i.test(status.problems.join(' ')),
      status.problems.join('; '),
    );
    let healedAt = Date.now();
    await rig('heal');
    await row.timeWhole('returned → recovered', healedAt, 60_000, 15_000);
    await row.wait(3_000);
    row.count('restarts after they returned', row.restarts(from) - paused, 0);
    for (const back of backs) back();

    from = Date.now();
    backs = victims.map((host) => row.lose(host));
    await Promise.all(victims.map((host) => rig('partition', host)));
    await row.wait(12_000);
    const confirmedAt = Date.now();
    // Confirm for one minute instead of ten, so that it does not cover the next mass outage on these hosts.
    const said = await shell(leader, 'skep brain confirm-loss --for 1m --yes');
    row.holds('skep brain confirm-loss', said.code === 0, said.stderr);
    await row.untilRunning(steady, 15, 60_000, victims);
    row.time('confirmed → all run on what is left', Date.now() - confirmedAt, 30_000);
    healedAt = Date.now();
    await rig('heal');
    await row.timeWhole('returned → recovered', healedAt, 60_000, 15_000);
    for (const back of backs) back();
  },
};

/** Four instances fit on each 21 GB host. */
const bigMb = 5_000;

export const lostTwice: RowDefinition = {
  id: 28,
  name: 'no-room',
  fault: 'Two of five hosts fail, with no spare capacity',
  outcome: 'Pending instances show the reason, and start when capacity returns',
  headline: /capacity returns/,
  async play(row) {
    const steady = await row.runs('steady', 18, bigMb);
    const first = Date.now();
    const startFirst = await row.cutPower('h4');
    await countsAsLost(row, steady, 'the first is lost', first);
    await row.wait(3_000);
    const second = Date.now();
    const startSecond = await row.cutPower('h5');
    await countsAsLost(row, steady, 'the second is lost', second);
    await row.wait(5_000);
    const rows = await row.instances(steady);
    const pending = rows.filter(({ state, presence }) => state === 'UNCLAIMED' && presence === 'ORDINARY');
    row.count('wait, for there is no room', pending.length, 1, true);
    const reasons = pending.map(({ placementError }) => placementError?.message ?? '');
    row.holds(
      'each with a reason',
      reasons.every((reason) => reason !== ''),
      reasons.join('; '),
    );
    row.say(reasons[0] ?? '');
    const from = Date.now();
    await startFirst();
    const present = await row.changed(
      'h4 is present',
      60_000,
      from,
      ({ key, value }) => key === '/skep/v1/cell/h4/presence' && value !== undefined,
    );
    const waiting = new Set(pending.map(({ index }) => `/skep/v1/actual/${steady}/${index}`));
    const placed = await row.changed(
      'one is placed there',
      30_000,
      present.seenAt,
      ({ key, value }) =>
        waiting.has(key) &&
        value !== undefined &&
        (JSON.parse(value) as Claim).cellId === 'h4' &&
        (JSON.parse(value) as Claim).state === 'CLAIMED',
    );
    row.time('capacity returns → pending instance scheduled', placed.seenAt - present.seenAt, 1_000);
    await startSecond();
    await row.lab.cluster.whole();
    row.time('all returned → all run', await row.untilRunning(steady, 18, 60_000), 30_000);
  },
};
