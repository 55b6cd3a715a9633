/** Checks that one group of volumes could fail over, and fails it over when its home goes down. */

import type { StandbyAnswer, StandbyAsk } from '../../api/failover/protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { CellId } from '../../model/ids.ts';
import { alivePort } from '../../model/reserved-ports.ts';
import type { Volume } from '../../model/volume.ts';
import { standbyHostOf } from '../../model/volume.ts';
import type { Failover, FailoverObstacle } from '../../model/volume-failover.ts';
import { isAutomatic, protectionOf } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { agentlessMaxMs, permitMs, silenceAfterProbe } from '../../rules/failover.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { changeVolumes } from '../volumes/change.ts';
import { StandbyPreparer } from '../volumes/standby-preparer.ts';
import { failOver } from '../volumes/takeover.ts';
import { withEarlierStandbys } from '../volumes/targets.ts';
import { pursueHandover } from './handover.ts';
import { askTimeoutMs, type HomeProbes } from './home-probes.ts';
import { copiesHint } from './mirror/eligibility.ts';
import { MirrorMonitor } from './mirror/monitor.ts';
import { cannotFenceObstacle, type Group, recordedObstacle, standbyObstacle } from './obstacles.ts';
import { withCurrentPair } from './pairing.ts';

const checkEveryMs = { homeDown: 1_000, unready: 3_000, ready: 10_000, manual: 30_000 };

/** The grace period for a new pair's hosts to connect, before missing heartbeats count as a failure. */
const pairingMs = 20_000;

type Status = Pick<Failover, 'isReady' | 'obstacle' | 'attempt' | 'staleCopy'>;

export class GroupMonitor {
  readonly #context: ApiContext;
  readonly #call: Call;
  readonly #preparer: StandbyPreparer;
  readonly #mirror: MirrorMonitor;
  readonly #probes: HomeProbes;
  /** Only an earlier leader's attempt is resumed, never one that this leader has tried to cancel or replace. */
  #mayResume = true;
  /** How long the home host has been unresponsive. Kept in memory, so a new leader waits the full time again. */
  #silence: { readonly attempt: string; ms: number; probedAt: number } | undefined;
  /** The standby host has had a heartbeat from the home since this time, even if the servers have lost it. */
  #heartbeatAt = 0;
  #pairing: { readonly key: string; readonly startedAt: number } | undefined;

  constructor(context: ApiContext, call: Call, probes: HomeProbes) {
    this.#probes = probes;
    this.#context = context;
    this.#call = call;
    this.#preparer = new StandbyPreparer(context, call.signal);
    this.#mirror = new MirrorMonitor(context, call);
  }

  /** Returns how long to wait before the next check. */
  async check(group: Group, home: CellId): Promise<number> {
    const { state } = this.#context.replica;
    const ofHost = await this.#checkStandbyHost(group);
    const [lead, ...others] = group;
    const protection = protectionOf(lead);
    if (!isAutomatic(protection)) return checkEveryMs.manual;

    if (protection.kind === 'mirror') {
      await this.#disarm(others, lead);
      return await this.#mirror.check({ ...lead, mirror: protection.mirror, home }, ofHost);
    }

    this.#mirror.fallback.checkFormerMirrors(group, home);
    if (!state.cells.has(home)) {
      await this.#pursueFailover(group, recordedObstacle(state, group, home) ?? ofHost);
      return checkEveryMs.homeDown;
    }

    const paired = await this.#renewPairs(group);
    const handover = await pursueHandover(this.#context, this.#call, paired, home);
    if (handover !== undefined) {
      await this.#saveStatus(paired, handover);
      return handover.obstacle ? checkEveryMs.ready : checkEveryMs.unready;
    }
    if (await this.#mirror.detect(paired, home)) return 0;

    const isPairing = this.#trackPairing(paired[0]);
    const obstacle = recordedObstacle(state, paired, home, isPairing) ?? ofHost;
    const status: Status =
      obstacle === undefined ? await this.#checkReadiness(paired, isPairing) : { obstacle };
    await this.#saveStatus(paired, status);
    return status.isReady === true ? checkEveryMs.ready : checkEveryMs.unready;
  }

  /** Checks whether the standby host could take over, including for manual standby copies. */
  async #checkStandbyHost(group: Group): Promise<FailoverObstacle | undefined> {
    const { replica, explainer } = this.#context;
    const { state } = replica;
    const host = standbyHostOf(group[0]);
    if (host === undefined || host === group[0].home || !state.cells.has(host)) return undefined;

    const hint = `for details: skep host show ${host}`;
    // A group that gains or loses a member is checked again. It stays ready if the host responds promptly.
    const isReady = protectionOf(group[0]).kind === 'copies' && group[0].failover?.isReady === true;
    const prepared =
      this.#preparer.prepare(host, lrpsMounting(state, group)) ??
      (isReady ? await this.#preparer.awaitResult() : undefined);
    const obstacle =
      explainer?.obstacleOn(state, withEarlierStandbys(state, group, host), host) ?? prepared?.failure;
    if (obstacle === undefined && prepared === undefined)
      return { text: `the standby host ${host} is still checking or pulling images`, hint, isPending: true };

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
    if (group.some(({ failover }) => failover?.attempt !== undefined)) await this.#cancelAttempt(group);

    return await this.#change(group, (volume) =>
      withCurrentPair(replica.state, withCannotFence(volume, undefined), () => randomName(rng, 16)),
    );
  }

  /** Returns whether the volume's pair is new and has not been ready yet. */
  #trackPairing(volume: Volume): boolean {
    const now = this.#context.clock.monotonic();
    const key = [volume.epoch, standbyHostOf(volume), volume.failover?.pair?.id].join();

    if (volume.failover?.isReady) this.#pairing = { key, startedAt: -Infinity };
    else if (this.#pairing?.key !== key) this.#pairing = { key, startedAt: now };
    return now - this.#pairing.startedAt < pairingMs;
  }

  async #checkReadiness(group: Group, isPairing: boolean): Promise<Status> {
    const { answer, obstacle } = await this.#askStandby(group);
    const pair = group[0].failover?.pair;
    if (answer === 'ready' && pair !== undefined) {
      const blocked = await this.#probes.verify(pair);
      return blocked === undefined ? { isReady: true } : { obstacle: { ...blocked, isHomeSilent: true } };
    }

    const isStale = answer === 'unknown-age' || answer === 'too-old';
    const isHomeSilent = answer === 'unpaired' || answer === 'unprobed';
    const isPending = isPairing && (isHomeSilent || answer === 'unknown-age');
    return {
      obstacle: obstacle && {
        ...obstacle,
        ...(isPending && { isPending }),
        ...(isHomeSilent && { isHomeSilent }),
      },
      staleCopy: isStale ? standbyCopyOf(group[0])?.id : undefined,
    };
  }

  async #pursueFailover(group: Group, recorded: FailoverObstacle | undefined): Promise<void> {
    const { replica, clock } = this.#context;
    const { pair, attempt } = group[0].failover ?? {};
    if (pair === undefined) return await this.#saveStatus(group, { obstacle: recorded ?? unpaired });
    if (group.some(({ failover }) => failover?.cannotFence))
      return await this.#cancelAttempt(group, cannotFenceObstacle(pair.home.cellId, group[0]));

    // The standby host's agent may only be restarting, so an attempt continues unless the home responds.
    if (!replica.state.cells.has(pair.standby.cellId)) {
      const obstacle = recorded ?? unpaired;
      const isUp = (await this.#probes.probeFromNeighbours(pair)).length > 0;
      if (isUp) await this.#checkAgent(group, pair.home.cellId);
      const isPending = attempt !== undefined && !isUp;
      return await (isPending ? this.#saveObstacle(group, obstacle) : this.#cancelAttempt(group, obstacle));
    }

    // A home that is still up keeps getting permits from the servers.
    const [witness] = await this.#probes.probe(pair).catch(async (error: unknown) => {
      await this.#saveObstacle(group, unchecked(pair.standby.cellId, error));
      throw error;
    });
    if (witness !== undefined) {
      await this.#cancelAttempt(group, stillUp(pair.home.cellId, witness));
      return await this.#checkAgent(group, pair.home.cellId);
    }

    const silence = this.#silence;
    if (silence === undefined || !isInAttempt(group, silence.attempt)) return await this.#startAttempt(group);
    silence.ms = silenceAfterProbe(silence.ms, false, clock.monotonic() - silence.probedAt);
    silence.probedAt = clock.monotonic();

    // Despite an obstacle, the standby host keeps track of the outage. It never consents to a silence of 0.
    const silentMs = recorded === undefined ? silence.ms : 0;
    const { answer, obstacle } = await this.#askStandby(group, { attempt, silentMs });
    if (recorded !== undefined) return await this.#saveObstacle(group, recorded);

    const failure = answer === 'ready' ? await this.#switchOver(group) : obstacle;
    if (answer !== 'ready' || failure) await this.#saveObstacle(group, failure);
  }

  /** Records that a home whose kernel has just responded has been without its agent for too long to fence itself. */
  async #checkAgent(group: Group, home: CellId): Promise<void> {
    const { replica, clock } = this.#context;
    // An agent that has only lost the servers keeps asking its standby host for permits.
    const { answer } = await this.#askStandby(group);
    if (answer === 'ready' || answer === 'too-old') this.#heartbeatAt = clock.now() - permitMs;

    const lostAt = replica.state.roster?.value.cells[home]?.lostAt ?? Infinity;
    if (clock.now() - Math.max(lostAt, this.#heartbeatAt) < agentlessMaxMs) return;
    if ((await this.#askStandby(group, { silentMs: 0 })).answer === 'rebooting') return;
    await this.#change(group, (volume) => (volume.home === home ? withCannotFence(volume, true) : volume));
  }

  /** Starts a failover attempt. Its timer runs only once the store refuses permits. */
  async #startAttempt(group: Group): Promise<void> {
    const { clock, rng } = this.#context;
    const earlier = this.#mayResume ? group[0].failover?.attempt : undefined;
    const attempt = earlier !== undefined && isInAttempt(group, earlier) ? earlier : randomName(rng, 16);
    this.#mayResume = false;

    if (attempt !== earlier) await this.#saveStatus(group, { attempt });
    this.#silence = { attempt, ms: 0, probedAt: clock.monotonic() };
  }

  async #cancelAttempt(group: Group, obstacle?: FailoverObstacle): Promise<void> {
    this.#mayResume = false;
    this.#silence = undefined;
    await this.#saveStatus(group, { obstacle });
  }

  /** Leaves the stored attempt as it is. Writing the cached ID could revive an attempt that was cancelled. */
  async #saveObstacle(group: Group, obstacle: FailoverObstacle | undefined): Promise<void> {
    await this.#saveStatus(group, ({ attempt }) => ({ attempt, obstacle }));
  }

  async #switchOver(group: Group): Promise<FailoverObstacle | undefined> {
    try {
      await failOver(this.#context, this.#call, group);
      return undefined;
    } catch (error) {
      return { text: messageOf(error), hint: 'Skep will keep trying' };
    }
  }

  async #askStandby(
    group: Group,
    outage?: Pick<StandbyAsk, 'attempt' | 'silentMs'>,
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
      const ask = { copies, ...outage };
      const answer = await askCell(
        this.#context,
        host,
        'standbyVerdict',
        ask,
        this.#call.signal,
        askTimeoutMs,
      );
      return { answer, obstacle: standbyObstacle(answer, group, pair) };
    } catch (error) {
      return { obstacle: unchecked(host, error) };
    }
  }

  /** A finding applies only to the pair and limit that were checked. */
  async #saveStatus(group: Group, next: Status | ((stored: Status) => Status)): Promise<void> {
    await this.#change(group, (volume) => {
      const { failover } = volume;
      const checked = group.find(({ id }) => id === volume.id)?.failover;
      const isAsChecked =
        failover?.pair?.id === checked?.pair?.id && failover?.maxLossMs === checked?.maxLossMs;
      if (failover === undefined || !isAsChecked) return volume;

      const status = typeof next === 'function' ? next(failover) : next;
      const isSame = JSON.stringify(statusOf(failover)) === JSON.stringify(statusOf(status));
      if (isSame) return volume;

      const startedAt = status.attempt === failover.attempt ? failover.attemptAt : this.#context.clock.now();
      const attemptAt = status.attempt === undefined ? undefined : startedAt;
      return { ...volume, failover: { ...failover, ...statusOf(status), attemptAt } };
    });
  }

  /** Skips the store if the cached records need no change. */
  async #change(group: Group, change: (volume: Volume) => Volume): Promise<Group> {
    if (group.every((volume) => change(volume) === volume)) return group;

    const [first = group[0], ...others] = await changeVolumes(this.#context, this.#call, group, { change });
    return [first, ...others];
  }
}

const isInAttempt = (group: Group, attempt: string): boolean =>
  group.every(({ failover }) => failover?.attempt === attempt);

const withCannotFence = (volume: Volume, cannotFence: true | undefined): Volume =>
  !volume.failover || volume.failover.cannotFence === cannotFence
    ? volume
    : { ...volume, failover: { ...volume.failover, cannotFence } };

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

const stillUp = (home: CellId, witness: CellId): FailoverObstacle => ({
  text: `${home} still responds on the network, so its containers may still be running`,
  hint: `restart the agent on ${home}. If the host is off, a firewall is rejecting TCP port ${alivePort} from ${witness}`,
});
