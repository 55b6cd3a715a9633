/** Checks that one group of volumes could fail over, and fails it over when its home goes down. */

import type { StandbyAnswer } from '../../api/failover/protocol.ts';
import { silenceAfterProbe } from '../../api/failover/rules.ts';
import { neighboursOf } from '../../api/services/neighbours.ts';
import { standbyCopyOf } from '../../api/volumes/standby.ts';
import { messageOf } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { standbyHostOf } from '../../model/volume.ts';
import type { Failover, FailoverObstacle, FailoverPair } from '../../model/volume-failover.ts';
import { volumeText } from '../../model/volume-use.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { askCell, askCells, toEach } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { copiesHint } from '../mirror/eligibility.ts';
import { MirrorMonitor } from '../mirror/monitor.ts';
import { changeVolumes } from '../volumes/change.ts';
import { failOver } from '../volumes/takeover.ts';
import { withEarlierStandbys } from '../volumes/targets.ts';
import { type Group, recordedObstacle, standbyObstacle } from './obstacles.ts';
import { withCurrentPair } from './pairing.ts';
import { StandbyPreparer } from './standby-preparer.ts';

const askTimeoutMs = 8_000;
const checkEveryMs = { homeDown: 1_000, unready: 3_000, ready: 10_000, manual: 30_000 };

type Status = Pick<Failover, 'isReady' | 'obstacle' | 'attempt' | 'staleCopy'>;

export class GroupMonitor {
  readonly #context: ApiContext;
  readonly #call: Call;
  readonly #preparer: StandbyPreparer;
  readonly #mirror: MirrorMonitor;
  /** Kept in memory, so a new leader waits the full time again. */
  #silence: { readonly attempt: string; ms: number; probedAt: number } | undefined;

  constructor(context: ApiContext, call: Call) {
    this.#context = context;
    this.#call = call;
    this.#preparer = new StandbyPreparer(context, call.signal);
    this.#mirror = new MirrorMonitor(context, call);
  }

  /** Returns how long to wait before the next check. */
  async check(group: Group, home: CellId): Promise<number> {
    const { state } = this.#context.replica;
    const ofHost = await this.#checkStandbyHost(group);
    if (group[0].failover === undefined) return checkEveryMs.manual;

    const [{ mirror }, ...others] = group;
    if (mirror !== undefined) {
      await this.#disarm(others, group[0]);
      return await this.#mirror.check({ ...group[0], mirror, home }, ofHost);
    }

    if (!state.cells.has(home)) {
      await this.#pursueFailover(group, recordedObstacle(state, group, home) ?? ofHost);
      return checkEveryMs.homeDown;
    }

    const paired = await this.#renewPairs(group);
    if (await this.#mirror.detect(paired, home)) return 0;

    const obstacle = recordedObstacle(state, paired, home) ?? ofHost;
    const status: Status = obstacle === undefined ? await this.#checkReadiness(paired) : { obstacle };
    await this.#saveStatus(paired, status);
    return status.isReady === true ? checkEveryMs.ready : checkEveryMs.unready;
  }

  /** Applies to manual standby copies too. */
  async #checkStandbyHost(group: Group): Promise<FailoverObstacle | undefined> {
    const { replica, explainer } = this.#context;
    const { state } = replica;
    const host = standbyHostOf(group[0]);
    if (host === undefined || host === group[0].home || !state.cells.has(host)) return undefined;

    const hint = `for details: skep host show ${host}`;
    const prepared = this.#preparer.prepare(host, lrpsMounting(state, group));
    const obstacle =
      explainer?.obstacleOn(state, withEarlierStandbys(state, group, host), host) ?? prepared?.failure;
    if (obstacle === undefined && prepared === undefined)
      return { text: `the standby host ${host} is still checking or pulling images`, hint };

    await this.#change(group, (volume) =>
      !volume.standby || volume.standby.obstacle === obstacle
        ? volume
        : { ...volume, standby: { ...volume.standby, obstacle } },
    );
    return obstacle === undefined ? undefined : { text: obstacle, hint };
  }

  /** A mirror fails over alone, so nothing that is mounted together with it can follow. */
  async #disarm([first, ...others]: readonly Volume[], mirrored: Volume): Promise<void> {
    const obstacle = {
      text: `it is mounted together with the database in ${volumeText(mirrored)}`,
      hint: copiesHint(mirrored),
    };
    if (first !== undefined) await this.#saveStatus([first, ...others], { obstacle });
  }

  /** Cancels any attempt first, because the home is waiting for its permit. */
  async #renewPairs(group: Group): Promise<Group> {
    const { replica, rng } = this.#context;
    if (group.some(({ failover }) => failover?.attempt !== undefined)) await this.#saveStatus(group, {});

    return await this.#change(group, (volume) =>
      withCurrentPair(replica.state, volume, () => randomName(rng, 16)),
    );
  }

  async #checkReadiness(group: Group): Promise<Status> {
    const { answer, obstacle } = await this.#askStandby(group);
    if (answer === 'ready') return { isReady: true };

    const isStale = answer === 'unknown-age' || answer === 'too-old';
    return { obstacle, staleCopy: isStale ? standbyCopyOf(group[0])?.id : undefined };
  }

  async #pursueFailover(group: Group, recorded: FailoverObstacle | undefined): Promise<void> {
    const { replica, clock, rng } = this.#context;
    const { pair, attempt } = group[0].failover ?? {};
    if (pair === undefined || !replica.state.cells.has(pair.standby.cellId))
      return await this.#saveStatus(group, { obstacle: recorded ?? unpaired });

    // A home that is still up keeps getting permits from the servers.
    const isHomeUp = await this.#probeHome(pair).catch(async (error: unknown) => {
      await this.#saveStatus(group, { attempt, obstacle: unchecked(pair.standby.cellId, error) });
      throw error;
    });
    if (isHomeUp) {
      this.#silence = undefined;
      return await this.#saveStatus(group, { obstacle: stillUp(pair.home.cellId) });
    }

    // The clock starts only once the store refuses permits.
    const silence = this.#silence;
    if (silence === undefined || group.some(({ failover }) => failover?.attempt !== silence.attempt)) {
      const next = randomName(rng, 16);
      await this.#saveStatus(group, { attempt: next });
      this.#silence = { attempt: next, ms: 0, probedAt: clock.monotonic() };
      return;
    }
    silence.ms = silenceAfterProbe(silence.ms, isHomeUp, clock.monotonic() - silence.probedAt);
    silence.probedAt = clock.monotonic();
    if (recorded !== undefined) return await this.#saveStatus(group, { attempt, obstacle: recorded });

    const { answer, obstacle } = await this.#askStandby(group, silence.ms);
    const failure = answer === 'ready' ? await this.#switchOver(group) : obstacle;
    if (answer !== 'ready' || failure) await this.#saveStatus(group, { attempt, obstacle: failure });
  }

  async #switchOver(group: Group): Promise<FailoverObstacle | undefined> {
    try {
      await failOver(this.#context, this.#call, group);
      return undefined;
    } catch (error) {
      return { text: messageOf(error), hint: 'Skep will keep trying' };
    }
  }

  /** Throws unless the standby host took part, since only its probes are known to reach a healthy home. */
  async #probeHome({ home, standby }: FailoverPair): Promise<boolean> {
    const context = this.#context;
    const { signal } = this.#call;
    const params = { address: home.address };
    const others = neighboursOf(home.cellId, context.replica.state.cells.keys()).filter(
      (host) => host !== standby.cellId,
    );

    const [fromStandby, { answers }] = await Promise.all([
      askCell(context, standby.cellId, 'probeHost', params, signal, askTimeoutMs),
      askCells(context, 'probeHost', toEach(others, params), signal, askTimeoutMs / 2),
    ]);
    return fromStandby || answers.some(({ answer }) => answer);
  }

  async #askStandby(
    group: Group,
    silentMs?: number,
  ): Promise<{ answer?: StandbyAnswer; obstacle: FailoverObstacle | undefined }> {
    const pair = group[0].failover?.pair;
    if (pair === undefined) return { obstacle: unpaired };

    const host = pair.standby.cellId;
    const copies = group.map((volume) => ({
      pairId: volume.failover?.pair?.id ?? '',
      setId: standbyCopyOf(volume)?.id ?? '',
      maxLossMs: volume.failover?.maxLossMs ?? 0,
    }));

    try {
      const ask = { copies, silentMs };
      const answer = await askCell(
        this.#context,
        host,
        'standbyVerdict',
        ask,
        this.#call.signal,
        askTimeoutMs,
      );
      return { answer, obstacle: standbyObstacle(answer, group[0], pair) };
    } catch (error) {
      return { obstacle: unchecked(host, error) };
    }
  }

  /** A finding applies only to the pair and limit that were checked. */
  async #saveStatus(group: Group, status: Status): Promise<void> {
    await this.#change(group, (volume) => {
      const { failover } = volume;
      const checked = group.find(({ id }) => id === volume.id)?.failover;
      const isAsChecked =
        failover?.pair?.id === checked?.pair?.id && failover?.maxLossMs === checked?.maxLossMs;
      if (failover === undefined || !isAsChecked) return volume;

      const isSame = JSON.stringify(statusOf(failover)) === JSON.stringify(statusOf(status));
      return isSame ? volume : { ...volume, failover: { ...failover, ...statusOf(status) } };
    });
  }

  /** Skips the store if the cached records need no change. */
  async #change(group: Group, change: (volume: Volume) => Volume): Promise<Group> {
    if (group.every((volume) => change(volume) === volume)) return group;

    const [first = group[0], ...others] = await changeVolumes(this.#context, this.#call, group, { change });
    return [first, ...others];
  }
}

const statusOf = ({ isReady, obstacle, attempt, staleCopy }: Status): Status => ({
  isReady,
  obstacle,
  attempt,
  staleCopy,
});

const unpaired: FailoverObstacle = {
  text: 'no standby host is ready to take over',
  hint: 'for details: skep volumes',
};

const unchecked = (host: CellId, error: unknown): FailoverObstacle => ({
  text: `could not check the standby host ${host}: ${messageOf(error)}`,
  hint: `for details: skep host show ${host}`,
});

const stillUp = (home: CellId): FailoverObstacle => ({
  text: `${home} still responds on the network, so its containers may still be running`,
  hint: `restart the agent on ${home}, or power the host off`,
});
