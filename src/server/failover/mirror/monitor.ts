/** The leader's side of one mirror: places its followers, records its status, and fails over when the primary is lost. */

import { routes } from '../../../api/endpoints.ts';
import type { FollowerStatus, PrimaryStatus } from '../../../api/mirror/protocol.ts';
import { exactBackoffMs } from '../../../base/core/backoff.ts';
import { messageOf } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { spanOf } from '../../../base/core/words.ts';
import type { CellId } from '../../../model/ids.ts';
import { type Volume } from '../../../model/volume.ts';
import {
  allowsMirror,
  disarmed,
  type Failover,
  type FailoverObstacle,
  isLossless,
} from '../../../model/volume-failover.ts';
import { type Mirror, pairedFollower, withFollowersRetired } from '../../../model/volume-mirror.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { rebootDelayMs } from '../../../rules/failover.ts';
import { isPrimaryLost } from '../../../rules/mirror.ts';
import { withMirror } from '../../../rules/mirror-fallback.ts';
import { failoverTarget, switchesOver } from '../../../store/core/failover.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { askCell, askCells, toEach } from '../../ask-cell.ts';
import type { ApiContext, Call } from '../../context.ts';
import { restartHandlers } from '../../updates/restarts.ts';
import { copyHandlers } from '../../volumes/copy-handlers.ts';
import { absenceMs } from '../../volumes/standby.ts';
import { hasSet, startingUntil } from '../../volumes/targets.ts';
import { clusterObstacle, type Group } from '../obstacles.ts';
import { askPrimary, askTimeoutMs, Conditions, saveFinding } from './checks.ts';
import { databaseService } from './eligibility.ts';
import { awaitSeal, excludeFollower } from './exclusions.ts';
import { FallbackMonitor } from './fallback.ts';
import { LastCopies } from './last-copy.ts';
import { chooseFollowerHost, withFollowerOn } from './placement.ts';
import { failOverToMirror, offerAfterMs, offerOutdatedFollower } from './promotion.ts';
import {
  findingsOn,
  isBeingDeployed,
  type MirrorReports,
  mirrorObstacle,
  whyUnsupported,
  withReports,
  withService,
  writingTask,
} from './status.ts';
import { askFollower } from './switchover.ts';

const checkEveryMs = { primaryDown: 500, unready: 1_000, ready: 5_000 };
/** How long a follower may keep failing before another replaces it. It doubles until one is in sync. */
const patience = { firstMs: 30_000, maxMs: 30 * 60_000 };
/** A paired database counts as protected while it restarts, but not once its settings have been unknown for this long. */
const unresponsiveMaxMs = 20_000;
/** How long a database may take to initialize and start before its first mirror is overdue. */
const firstStartMaxMs = 60_000;
const setupActor = 'mirror setup';

type Mirrored = Volume & { readonly mirror: Mirror; readonly home: CellId };

export class MirrorMonitor {
  readonly fallback: FallbackMonitor;
  readonly #context: ApiContext;
  readonly #call: Call;
  readonly #conditions: Conditions;
  readonly #lastCopies: LastCopies;
  #replacements = 0;

  constructor(context: ApiContext, call: Call) {
    this.#context = context;
    this.#call = call;
    this.#conditions = new Conditions(context.clock);
    this.#lastCopies = new LastCopies(context, call);
    this.fallback = new FallbackMonitor(context, call);
  }

  /** Gives a mirror to any of these volumes that turns out to hold a suitable database. Returns whether it did. */
  async detect(group: Group, home: CellId): Promise<boolean> {
    for (const volume of group.filter(({ failover, fallback }) => allowsMirror(failover) && !fallback)) {
      const status = await askPrimary(this.#context, this.#call, volume, home).catch(() => undefined);
      if (status === undefined || status.state === 'absent') continue;
      if (await this.fallback.fallBackIfDisqualified(volume, status)) continue;

      await this.#change(volume, (stored) => {
        const { failover, fallback, job } = stored;
        if (!allowsMirror(failover) || fallback !== undefined) return stored;

        // A periodic sync may have just begun. It would pause the database and delay the mirror.
        const next = withMirror(stored);
        return job?.kind === 'copy' ? { ...next, job: { ...job, cancelledBy: setupActor } } : next;
      });
      return true;
    }
    return false;
  }

  /**
   * Returns how long to wait before the next check.
   * @param ofHost why the follower's host could not run the service
   */
  async check(volume: Mirrored, ofHost: FailoverObstacle | undefined): Promise<number> {
    const { state } = this.#context.replica;
    const isLost = !hasSet(state, { cellId: volume.home, id: volume.data });
    const lostMs = this.#conditions.track('lost', isLost && volume.epoch);
    if (volume.mirror.isInDoubt === true) return await this.#resolveDoubt(volume);
    await this.#lastCopies.release(volume);
    if (!isLost) return await this.#checkPrimary(volume, ofHost);

    await this.#change(volume, (stored) => ({
      ...stored,
      mirror: stored.mirror && withService(state, stored, stored.mirror),
    }));
    const mayWait = !databaseService(state, volume)?.instances && lostMs < rebootDelayMs;
    const stopped = {
      text: `its service is stopped, so Skep waits ${spanOf(rebootDelayMs)} first`,
      hint: `bring ${volume.home} back online`,
    };
    await this.#saveStatus(volume, { obstacle: mayWait ? stopped : await this.#failOverIfLost(volume) });

    if (volume.mirror.pairedWith === undefined && lostMs >= offerAfterMs)
      await awaitSeal(
        this.#context,
        this.#call,
        volume,
        offerOutdatedFollower(this.#context, this.#call, volume),
      );
    return checkEveryMs.primaryDown;
  }

  async #checkPrimary(volume: Mirrored, ofHost: FailoverObstacle | undefined): Promise<number> {
    const { replica } = this.#context;
    const reports = await this.#collectReports(volume);
    const { state } = replica;
    if (!state.cells.has(volume.home)) return 0;

    for (const follower of volume.mirror.followers)
      if (await excludeFollower(this.#context, this.#call, volume, follower, findingsOn(follower, reports)))
        return 0;

    const next = await this.#change(volume, this.#reconciler(volume, reports));
    if (next.mirror === undefined) return 0;
    const isSilent =
      this.#conditions.track('unresponsive', reports.primary.state === 'unresponsive' && volume.epoch) >=
      unresponsiveMaxMs;
    const obstacle =
      mirrorObstacle(state, next, reports, isSilent) ?? ofHost ?? clusterObstacle(state, volume.home);
    const isPending = this.#trackFirstStart(next, reports.primary);
    await this.#saveStatus(
      next,
      obstacle ? { obstacle: { ...obstacle, ...(isPending && { isPending }) } } : { isReady: true },
    );
    await this.fallback.fallBackIfDisqualified(next, reports.primary);

    const isQuiet = isUndisturbed(state, next);
    if (isQuiet && reports.primary.streams === undefined) await this.#failOverIfLost(volume);
    else this.#conditions.track('silent', false);

    const needsRestart =
      reports.primary.state === 'unprepared' && !whyUnsupported(state, next, reports.primary);
    if (isQuiet && needsRestart) await this.#restartOnce(next);
    await moveOffDrainedHost(this.#context, this.#call, next);
    return obstacle || next.mirror.followers.length > 1 ? checkEveryMs.unready : checkEveryMs.ready;
  }

  /** Returns whether a database that has no mirror yet is probably still starting. */
  #trackFirstStart(volume: Volume, primary: PrimaryStatus): boolean {
    const isStarting =
      primary.state !== 'running' &&
      volume.mirror?.followers.length === 0 &&
      !whyUnsupported(this.#context.replica.state, volume, primary);
    return this.#conditions.track('starting', isStarting && volume.epoch) < firstStartMaxMs && isStarting;
  }

  async #collectReports(volume: Mirrored): Promise<MirrorReports> {
    const primary = await askPrimary(this.#context, this.#call, volume, volume.home).catch(
      (error: unknown): PrimaryStatus => ({ state: 'unresponsive', reason: messageOf(error) }),
    );

    const followers = new Map<string, FollowerStatus>();
    for (const follower of volume.mirror.followers) {
      const status = await askFollower(this.#context, volume, follower, primary, this.#call.signal);
      if (status !== undefined) followers.set(follower.id, status);
    }
    return { primary, followers };
  }

  #reconciler(volume: Mirrored, reports: MirrorReports): (stored: Volume) => Volume {
    const { replica, rng, clock } = this.#context;
    const { primary } = reports;
    const newest = {
      hasFailed: this.#hasNewestFailed(volume.mirror, reports),
      isStarting: this.#isNewestStarting(volume.mirror),
    };
    const id = randomName(rng, 16);

    return (stored) => {
      const { failover, job } = stored;
      if (stored.mirror?.term !== volume.mirror.term || failover === undefined) return stored;
      if (primary.state === 'absent' && !isLossless(failover))
        return { ...stored, failover: disarmed(failover), mirror: undefined };

      const mirror = withReports(replica.state, stored, stored.mirror, reports, clock.now());
      const isBlocked = whyUnsupported(replica.state, stored, primary) ?? writingTask(replica.state, stored);
      const mayPlace = primary.state === 'running' && !isBlocked && job?.kind !== 'move';
      const host = mayPlace ? chooseFollowerHost(this.#context, { ...stored, mirror }, newest) : undefined;

      const next = { ...stored, mirror: host ? withFollowerOn(mirror, host, id) : mirror };
      if (mirror.pairedWith === undefined || job !== undefined) return next;
      return { ...next, spares: undefined, sets: stored.sets.filter(({ kind }) => kind !== 'standby') };
    };
  }

  #hasNewestFailed({ followers, pairedWith }: Mirror, reports: MirrorReports): boolean {
    const id = followers.at(-1)?.id ?? '';
    const { phase, error } = reports.followers.get(id) ?? {};
    const isMissing = id !== pairedWith && reports.primary.streams?.every((one) => one.id !== id) === true;
    if (id === pairedWith) this.#replacements = 0;

    const failingMs = this.#conditions.track('failing', isMissing && error !== undefined && id);
    if (failingMs < exactBackoffMs(patience, this.#replacements + 1)) return isMissing && phase === 'sealed';
    this.#replacements += 1;
    return true;
  }

  /** An agent that keeps restarting gets no more time than a host that is down. */
  #isNewestStarting({ followers }: Mirror): boolean {
    const { replica, clock } = this.#context;
    const host = followers.at(-1)?.cellId;
    const isStarting = host !== undefined && clock.now() < startingUntil(replica.state, host, clock.now());
    return this.#conditions.track('agentStarting', isStarting && host) < absenceMs && isStarting;
  }

  /** Returns what prevents a failover. */
  async #failOverIfLost(volume: Mirrored): Promise<FailoverObstacle | undefined> {
    const context = this.#context;
    const { state } = context.replica;
    const { home, id: volumeId } = volume;
    const follower = pairedFollower(volume.mirror);
    const hint = `bring ${home} back online${follower ? `, or fix the problem on ${follower.cellId}` : ''}`;

    const text = follower && context.explainer?.obstacleOn(state, [volume], follower.cellId);
    if (follower === undefined || text !== undefined) {
      this.#conditions.track('silent', false);
      return { text: text ?? 'its mirror was not in sync', hint };
    }

    try {
      const ask = { volumeId, follower: follower.id };
      const probe = await askCell(
        context,
        follower.cellId,
        'probePrimary',
        ask,
        this.#call.signal,
        askTimeoutMs,
      );
      const silentMs = this.#conditions.track('silent', probe !== 'database' && follower.id);
      if (probe === 'database')
        return { text: `PostgreSQL is still running on ${home}`, hint: `restart the agent on ${home}` };

      if (isPrimaryLost(probe, context.replica.state.cells.has(home), silentMs))
        await awaitSeal(
          this.#context,
          this.#call,
          volume,
          failOverToMirror(context, this.#call, volume, follower),
        );
      return undefined;
    } catch (error) {
      return { text: `could not promote the mirror on ${follower.cellId}: ${messageOf(error)}`, hint };
    }
  }

  /** After a restore, only the followers' hosts know whether one of them took over. Forgetting a host settles it too. */
  async #resolveDoubt(volume: Mirrored): Promise<number> {
    const { replica } = this.#context;
    const hosts = volume.mirror.followers
      .map(({ cellId }) => cellId)
      .filter(
        (host) => replica.state.cells.has(host) || replica.state.roster?.value.cells[host] !== undefined,
      );
    const questions = toEach(hosts, { volumeId: volume.id });
    const { answers, silent } = await askCells(
      this.#context,
      'newestEpoch',
      questions,
      this.#call.signal,
      askTimeoutMs,
    );

    const host = (silent[0] ?? answers.find(({ answer }) => answer > volume.epoch))?.cellId;
    if (host === undefined) {
      await this.#change(volume, (stored) => ({
        ...stored,
        mirror: stored.mirror && withFollowersRetired(stored.mirror, this.#context.clock.now()),
      }));
      return 0;
    }

    const text = `the cluster state was restored, and the database may have failed over to ${host} since then`;
    const hint = silent[0]
      ? `bring ${host} back online. If it is permanently lost: skep host forget ${host}`
      : `choose the active copy: skep volume use ${volumeText(volume)}`;
    await this.#saveStatus(volume, { obstacle: { text, hint } });
    return checkEveryMs.unready;
  }

  async #restartOnce(volume: Volume): Promise<void> {
    const guid = databaseService(this.#context.replica.state, volume)?.guid;
    if (guid === undefined || volume.mirror?.hasRestarted === true) return;

    const body = routes.restart.body.parse({ lrps: [{ guid }] });
    await restartHandlers.restart(this.#context, { body }, { ...this.#call, actor: setupActor });
    await this.#change(volume, (stored) => ({
      ...stored,
      mirror: stored.mirror && { ...stored.mirror, hasRestarted: true },
    }));
  }

  async #saveStatus(volume: Volume, status: Pick<Failover, 'isReady' | 'obstacle'>): Promise<void> {
    await this.#change(volume, (stored) =>
      stored.failover && stored.mirror
        ? { ...stored, failover: { ...disarmed(stored.failover), ...status } }
        : stored,
    );
  }

  #change(volume: Volume, apply: (stored: Volume) => Volume): Promise<Volume> {
    return saveFinding(this.#context, this.#call, volume, apply);
  }
}

/** The database should be running, and no deployment, update or volume operation may be stopping or pausing it. */
function isUndisturbed(state: ClusterState, volume: Volume): boolean {
  const instances = databaseService(state, volume)?.instances ?? 0;
  return instances > 0 && !isBeingDeployed(state, volume) && (volume.job ?? volume.hold) === undefined;
}

/** Starts one move per drain. */
async function moveOffDrainedHost(context: ApiContext, call: Call, volume: Volume): Promise<void> {
  const { state } = context.replica;
  const drain = volume.home && state.cellSpecs.get(volume.home)?.value.drain;
  const cell = failoverTarget(state, volume);
  if (drain === undefined || cell === undefined || volume.job !== undefined || !switchesOver(state, volume))
    return;

  await copyHandlers.moveVolume(context, { params: volume, body: { cell } }, { ...call, actor: drain.by });
}
