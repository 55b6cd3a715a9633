/** Gives up this host's volumes while its Docker is down. Everything here works without Docker. */

import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import type { HandoverAsk } from '../../api/failover/protocol.ts';
import { type HandoverState } from '../../api/failover/verdicts.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { defaultDomain } from '../../model/defaults.ts';
import { cellWithData } from '../../model/image-data.ts';
import { isSameVolume, volumeMounts, volumesOf } from '../../model/volume-use.ts';
import { renewEveryMs } from '../../rules/failover.ts';
import { handoverDelayMs, mayBlock, stateOfBlock } from '../../rules/handover.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Engine } from '../engine.ts';
import type { Links } from '../links/links.ts';
import type { VolumeDirectories } from '../volumes/directories.ts';
import type { CellFailover } from './cell-failover.ts';
import type { FailoverPorts, GuardedInstance, SavedFailover } from './ports.ts';

type Home = SavedFailover['homes'][number];

interface Options {
  readonly failover: Pick<CellFailover, 'guard'>;
  readonly failoverPorts?: FailoverPorts | undefined;
  readonly volumeDirectories?: VolumeDirectories | undefined;
  readonly engine: Engine;
  readonly links: Pick<Links, 'request'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  assigned(): Assigned;
}

export class Handover {
  readonly #options: Options;
  #isReporting = false;

  constructor(options: Options) {
    this.#options = options;
    void this.#keepReporting();
  }

  async answerLeader({ pairIds, isTakeover }: HandoverAsk): Promise<HandoverState> {
    const {
      failover: { guard },
      engine,
      log,
    } = this.#options;
    const homes = this.#homes.filter(({ pair }) => pairIds.includes(pair.id));
    const wasBlocked = homes.every(({ isBlocked }) => isBlocked);
    if (guard === undefined || homes.length < pairIds.length) return 'waiting';

    if (!wasBlocked) {
      if (engine.downForMs < handoverDelayMs) return 'waiting';

      const hasProcesses = await this.#hasProcesses(homes);
      if (!mayBlock(engine.downForMs, hasProcesses, isTakeover)) return hasProcesses ? 'running' : 'waiting';
      log.warn('failover.blocked', { pairs: pairIds.join(', '), hasProcesses });
    }

    const { isSaved, isFenced } = await guard.block(pairIds);
    void this.#keepReporting();

    // A process of an unknown container has no address to fence.
    const isCovered = isFenced && this.#instancesOf(homes).length > 0;
    return stateOfBlock({ isSaved, isFenced: isCovered, hasProcesses: await this.#hasProcesses(homes) });
  }

  /** Whether no container uses the volume, and none can start. */
  async hasStopped(volumeId: string): Promise<boolean> {
    const homes = this.#blocked.filter(({ pair, isReplaced }) => pair.volumeId === volumeId && !isReplaced);
    return homes.length > 0 && !(await this.#hasProcesses(homes));
  }

  get #homes(): Home[] {
    return this.#options.failover.guard?.guarded.homes ?? [];
  }

  get #blocked(): Home[] {
    return this.#homes.filter(({ isBlocked }) => isBlocked);
  }

  #instancesOf(homes: readonly Home[]): GuardedInstance[] {
    const { instances = [] } = this.#options.failover.guard?.guarded ?? {};
    return instances.filter(({ sets }) => homes.some(({ pair }) => sets.includes(pair.data)));
  }

  /** If the kernel cannot tell, they may still be running. */
  async #hasProcesses(homes: readonly Home[]): Promise<boolean> {
    const { failoverPorts: ports, volumeDirectories: folders, log } = this.#options;
    if (ports === undefined || folders === undefined) return true;

    try {
      // An adopted volume's path is known only once its label has been read.
      for (const { pair } of homes) await folders.read(pair.data);
      const containerIds = this.#instancesOf(homes).flatMap(({ containers = [] }) => containers);
      return await ports.hasProcesses(
        containerIds,
        homes.map(({ pair }) => folders.pathOf(pair.data)),
      );
    } catch (error) {
      log.warn('failover.processes_unknown', { reason: messageOf(error) });
      return true;
    }
  }

  /** Instances are normally reported as stopped only once Docker says so, and their replacements wait for that. */
  async #keepReporting(): Promise<void> {
    const { engine, clock, log, signal } = this.#options;
    if (this.#isReporting) return;

    this.#isReporting = true;
    for (
      let waitMs = 0;
      this.#blocked.length > 0 && (await pause(clock, waitMs, signal));
      waitMs = renewEveryMs
    ) {
      for (const home of engine.status.ok ? [] : this.#blocked)
        await this.#reportStopped(home).catch((error: unknown) =>
          log.debug('failover.stop_not_reported', { reason: messageOf(error) }),
        );
    }
    this.#isReporting = false;
  }

  async #reportStopped(home: Home): Promise<void> {
    const { links, signal } = this.#options;
    const { lrps, volumes } = this.#options.assigned();
    const volume = volumes.records.find(({ volumeId }) => volumeId === home.pair.volumeId);
    if (volume === undefined) return;

    const ended = [...lrps.values()].filter((one) => {
      const { actual, desired } = one;
      // It runs at most once, so it must wait for its exit status.
      if (desired.completes === 'must') return false;
      if (volumesOf(desired, actual).some((use) => isSameVolume(use, volume))) return true;
      return home.isReplaced && desired.domain === volume.domain && followsApplication(one);
    });
    if (ended.length === 0 || (!home.isReplaced && (await this.#hasProcesses([home])))) return;

    for (const { guid, index, instanceGuid } of ended.map(({ actual }) => actual))
      if (instanceGuid !== undefined)
        await links.request('stopped', { guid, index, instanceGuid }, { signal });
  }
}

/** An application's instances without data are replaced too, as they would be after the loss of the host. */
const followsApplication = ({ actual, desired }: AssignedLrp): boolean =>
  desired.domain !== defaultDomain &&
  desired.everyCell !== true &&
  volumeMounts(desired).length === 0 &&
  (actual.home ?? cellWithData(actual)) === undefined;
