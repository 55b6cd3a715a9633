/**
 * Prepares for the failover of services without volumes. It keeps their images on a second host,
 * and checks their bind mounts on every host that could be chosen to run them.
 */

import { messageOf } from '../../../base/core/errors.ts';
import type { Application, SpareHost } from '../../../model/application-record.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId } from '../../../model/ids.ts';
import { applicationKey } from '../../../store/core/keys.ts';
import { hostDirectoriesOf } from '../../../store/core/volumes.ts';
import type { ApiContext, Call } from '../../context.ts';
import type { Term } from '../../leader-loop.ts';
import { isApplying, readRevision } from '../../records/applications.ts';
import { StandbyPreparer } from '../../volumes/standby-preparer.ts';
import { decodeRecord, put, write } from '../../write.ts';
import { currentParts, hasLocalVolumes, type ServicePart, usesFailover } from './parts.ts';

const checkEveryMs = { pending: 2_000, complete: 15_000 };

export class SpareHosts {
  readonly #context: ApiContext;
  readonly #call: Call;
  /** By service and host. */
  readonly #preparers = new Map<
    string,
    { preparer: StandbyPreparer; stop: AbortController; isUsed: boolean }
  >();
  /** Records whose revision has been read. Version 0.4.0 stores the failover setting only there. */
  readonly #read = new WeakMap<Application, boolean>();
  readonly #wake: () => void;
  #dueAt = 0;

  constructor(context: ApiContext, { call, wake }: Term) {
    this.#context = context;
    this.#call = call;
    this.#wake = wake;
  }

  /** Works in the background, so that it never delays a failover. Returns the time until the next check. */
  startDueCheck(): number {
    if (this.#dueAt <= this.#context.clock.monotonic()) void this.#run();
    return this.#dueAt - this.#context.clock.monotonic();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#context;
    this.#dueAt = Infinity;

    const isComplete = await this.#checkAll().catch((error: unknown) => {
      if (!this.#call.signal.aborted) log.warn('failover.check_failed', { reason: messageOf(error) });
      return false;
    });

    this.#dueAt = clock.monotonic() + checkEveryMs[isComplete ? 'complete' : 'pending'];
    this.#wake();
  }

  /** Returns whether every check has a result. */
  async #checkAll(): Promise<boolean> {
    const { state } = this.#context.replica;
    for (const entry of this.#preparers.values()) entry.isUsed = false;

    let isComplete = true;
    for (const { value: application } of state.applications.values()) {
      const hasFailover = await this.#readSetting(application);
      const isRequested = usesFailover(state, { ...application, hasFailover });
      const services = isRequested ? currentParts(state, application).services : [];
      const spares = services.flatMap((service) => this.#checkService(application, service) ?? []);

      isComplete &&= spares.every(({ isChecked }) => isChecked);
      await this.#save(application, { hasFailover, spareHosts: spares.length > 0 ? spares : undefined });
    }

    for (const [key, { isUsed, stop }] of this.#preparers) {
      if (isUsed) continue;
      stop.abort();
      this.#preparers.delete(key);
    }
    return isComplete;
  }

  async #readSetting(application: Application): Promise<true | undefined> {
    if (application.hasFailover) return true;
    if (isApplying(application)) return undefined;

    if (!this.#read.has(application)) {
      // One unreadable revision must not stop the checks of other applications.
      const revision = await readRevision(
        this.#context,
        application,
        application.history[0].number,
        this.#call.signal,
      ).catch(() => undefined);
      if (revision !== undefined) this.#read.set(application, Boolean(revision.failover));
    }
    return this.#read.get(application) || undefined;
  }

  #checkService({ spareHosts }: Application, { lrp, hosts }: ServicePart): SpareHost | undefined {
    const {
      replica: { state },
      explainer,
    } = this.#context;
    const { guid, generation } = lrp;
    if (hosts.length > 1 || lrp.everyCell || lrp.placement.sticky || hasLocalVolumes(state, lrp))
      return undefined;

    const candidates = (explainer?.eligibleHosts(state, lrp) ?? []).filter((one) => !hosts.includes(one));
    const stored = spareHosts?.find((one) => one.guid === guid);
    const host = candidates.find((one) => one === stored?.host) ?? candidates[0];
    if (host === undefined) return undefined;

    // A host may fetch only the images that the records assign to it, so the choice is saved first.
    if (stored?.host !== host || stored.generation !== generation)
      return { guid, generation, host, isChecked: false };

    const checked = hostDirectoriesOf(state, lrp).length > 0 ? candidates : [host];
    const results = checked.map((one) => this.#prepare(lrp, one, one !== host));
    const failure = results.map((result) => result?.failure).find(Boolean);
    if (failure === undefined && results.includes(undefined)) return stored;
    return { guid, generation, host, isChecked: true, ...(failure && { failure }) };
  }

  #prepare(lrp: DesiredLrp, host: CellId, skipsImages: boolean) {
    const key = `${lrp.guid} ${host} ${skipsImages}`;
    let entry = this.#preparers.get(key);
    if (entry === undefined) {
      const stop = new AbortController();
      const signal = AbortSignal.any([this.#call.signal, stop.signal]);
      entry = { preparer: new StandbyPreparer(this.#context, signal, skipsImages), stop, isUsed: true };
      this.#preparers.set(key, entry);
    }

    entry.isUsed = true;
    return entry.preparer.prepare(host, [lrp]);
  }

  async #save(
    application: Application,
    found: Pick<Application, 'hasFailover' | 'spareHosts'>,
  ): Promise<void> {
    const { name, hasFailover, spareHosts, apply } = application;
    if (JSON.stringify({ hasFailover, spareHosts }) === JSON.stringify(found)) return;

    const key = applicationKey(name);
    await write(this.#context, this.#call, [key], ([record]) => {
      const stored = decodeRecord('application', record);
      return stored?.apply.id === apply.id
        ? { puts: [put(key, { ...stored, ...found })], result: undefined }
        : { result: undefined };
    });
  }
}
