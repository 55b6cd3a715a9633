/**
 * Containers write numbered rows to the data sets they mount, and each row is acknowledged immediately. The ledger
 * tracks what every set must contain, and checks the disks and records whenever they may have changed.
 */
import type { ContainerIdentity, MountedSet } from '../../src/agent/core/container.ts';
import type { Volume } from '../../src/model/volume.ts';
import { parseKey } from '../../src/store/core/keys.ts';
import type { FakeContainer } from '../kit/cells/fake-container.ts';
import type { Cluster } from './cluster.ts';
import type { SimHost } from './host.ts';

const writeEveryMs = 500;
/** The longest pause allowed while the agent is working. An engine outage can stretch a pause far beyond its limit. */
const pausedMaxMs = 90_000;
const file = 'ledger';

/** A data set that is or was a volume's active copy. */
interface Counted {
  readonly name: string;
  readonly volumeId: string;
  readonly cellId: string;
  readonly epochs: Set<number>;
  rows: string;
  /**
   * An operator switched away from it while its cell was unreachable, so containers may keep writing until the cell
   * finds out.
   */
  isForsaken: boolean;
}

/** The guarantee shown to the operator before a data set is activated. */
export interface Stated {
  /** The set has all writes before this time. If unset, it has the writes that were made to it. */
  readonly at?: number | undefined;
  /** The set predates the volume's last switch of data. */
  readonly isOlder?: boolean;
}

export class Ledger {
  /** The volume records, by name. */
  readonly volumes = new Map<string, Volume>();
  /** Keyed by data set ID. */
  readonly stated = new Map<string, Stated>();
  /** The IDs of volumes and sets that an operator asked to delete. */
  readonly unwanted = new Set<string>();
  /** The `volume rm --lost` requests that were not rejected, and so may take effect. */
  readonly lostRemovals = new Set<{ readonly volumeId: string }>();
  /** The IDs of sets that were lost with their disk. */
  readonly burnt = new Set<string>();
  /** Called when a volume record changes. */
  onChange: (before: Volume, after: Volume) => void = () => undefined;
  readonly #cluster: Cluster;
  /** The IDs in `unwanted` that have been removed from the store. */
  readonly #doomed = new Set<string>();
  readonly #counted = new Map<string, Counted>();
  /** Which set became active when, by volume ID. */
  readonly #history = new Map<string, { readonly setId: string; readonly since: number }[]>();
  /** Indexed by row number. */
  readonly #writtenAt: number[] = [];
  readonly #pausedSince = new Map<FakeContainer, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const { store, world } = cluster;
    store.subscribe(() => {
      for (const { key, record } of store.changesAfter(store.revision - 1)) {
        const parsed = parseKey(key);
        if (parsed?.kind === 'volume')
          this.#changed(parsed.name, record && (JSON.parse(record.value) as Volume));
      }
    });
    const tick = (): void => {
      this.#look();
      world.clock.after(writeEveryMs, tick);
    };
    world.clock.after(writeEveryMs, tick);
  }

  get #now(): number {
    return this.#cluster.world.clock.now();
  }

  pausedMs(container: FakeContainer): number {
    return this.#now - (this.#pausedSince.get(container) ?? this.#now);
  }

  isCutOff({ volumes = [] }: ContainerIdentity): boolean {
    return volumes.some((set) => !this.#counts(set));
  }

  started(host: SimHost, container: FakeContainer): void {
    for (const mounted of container.spec.identity.volumes ?? []) {
      const { setId, epoch } = mounted;
      const counted = this.#counted.get(setId);
      const { label } = host.disk?.folders.sets.get(setId) ?? {};
      const what = `${whoIs(host, container)} starts on ${setId} in epoch ${epoch}`;
      if (counted?.cellId !== host.cellId || !counted.epochs.has(epoch))
        this.#cluster.fail(`${what}, which never counted there`);
      else if (this.burnt.has(setId) || this.#doomed.has(counted.volumeId)) continue;
      else if (label?.isComplete !== true || label.epoch < epoch)
        this.#cluster.fail(`${what}, but the disk has ${JSON.stringify(label)}`);
    }
    this.write(host, container);
  }

  /** Writes one row to every volume that the container can write to. */
  write(host: SimHost, container: FakeContainer): void {
    const { state, isPaused, spec } = container;
    if (state !== 'running' || isPaused === true) return;
    const row = this.#writtenAt.push(this.#now) - 1;
    for (const mounted of spec.identity.volumes ?? []) {
      const counted = this.#counted.get(mounted.setId);
      const set = host.disk?.folders.sets.get(mounted.setId);
      if (mounted.isReadOnly || counted === undefined || set === undefined) continue;
      if (!this.#counts(mounted) && !counted.isForsaken)
        this.#cluster.fail(
          `${whoIs(host, container)} writes to ${mounted.setId}, which does not count as ${counted.name}`,
        );
      this.#checkKept(mounted.setId, counted);
      counted.rows += `${row} `;
      set.files.set(file, counted.rows);
    }
  }

  #counts({ volumeId, setId }: MountedSet): boolean {
    return [...this.volumes.values()].some(({ id, data }) => id === volumeId && data === setId);
  }

  #look(): void {
    const writers = new Map<string, string>();
    for (const host of this.#cluster.hosts) {
      for (const container of host.engine.running()) {
        this.#checkPause(host, container);
        this.#checkAlone(host, container, writers);
        this.write(host, container);
      }
    }
    for (const [setId, counted] of this.#counted) this.#checkKept(setId, counted);
  }

  #checkPause(host: SimHost, container: FakeContainer): void {
    if (container.isPaused !== true || host.agent?.process.isPaused !== false)
      this.#pausedSince.delete(container);
    else if (!this.#pausedSince.has(container)) this.#pausedSince.set(container, this.#now);
    if (this.pausedMs(container) > pausedMaxMs) this.#cluster.fail(`${whoIs(host, container)} stays paused`);
  }

  /** Checks that each epoch has one writable set, and that each instance has one container on it. */
  #checkAlone(host: SimHost, container: FakeContainer, writers: Map<string, string>): void {
    const { volumes = [], guid, index } = container.spec.identity;
    for (const { volumeId, setId, epoch } of volumes.filter(({ isReadOnly }) => !isReadOnly)) {
      const claims = [
        [`epoch ${epoch} of ${volumeId}`, setId],
        [`${guid}/${index} on ${setId}`, container.id],
      ] as const;
      for (const [what, who] of claims) {
        const other = writers.get(what) ?? who;
        if (other !== who)
          this.#cluster.fail(`${what} is written twice: ${other}, and ${who} on ${host.name}`);
        writers.set(what, who);
      }
    }
  }

  #setOn(cellId: string | undefined, setId: string) {
    return this.#cluster.hosts.find((host) => host.cellId === cellId)?.disk?.folders.sets.get(setId);
  }

  /** Checks that a set that was ever active is intact and still referenced by its volume. */
  #checkKept(setId: string, { name, volumeId, cellId, rows }: Counted): void {
    if (this.#doomed.has(setId) || this.#doomed.has(volumeId)) return;
    const set = this.#setOn(cellId, setId);
    const volume = this.volumes.get(name);
    const what = `${setId} on ${cellId} has counted as ${name}, and`;
    if (this.burnt.has(setId)) {
      if (set !== undefined) this.#cluster.fail(`${what} is made again after the loss of its disk`);
    } else if (set?.label.isComplete !== true) this.#cluster.fail(`${what} is deleted without an operator`);
    else if ((set.files.get(file) ?? '') !== rows) this.#cluster.fail(`${what} is overwritten`);
    else if (volume?.data !== setId && !volume?.sets.some(({ id, kind }) => id === setId && kind === 'aside'))
      this.#cluster.fail(`${what} is not kept aside`);
  }

  #changed(name: string, after: Volume | undefined): void {
    const before = this.volumes.get(name);
    if (after === undefined) this.volumes.delete(name);
    else this.volumes.set(name, after);
    if (tell(before) !== tell(after)) this.#cluster.world.log.add('store', `volume ${name}: ${tell(after)}`);
    if (before !== undefined) this.#noteRemovals(before, after);
    const old = before && this.#counted.get(before.data);
    if (old !== undefined && before?.data !== after?.data)
      old.isForsaken = after === undefined || (this.stated.has(after.data) && after.job?.kind !== 'move');
    if (after?.home === undefined || after.isNew === true) return;
    if (before?.data !== after.data || before.isNew === true)
      this.#begins(after, after.home, before?.data, old);
    this.#counted.get(after.data)?.epochs.add(after.epoch);
    if (before === undefined) return;
    if (before.data !== after.data && after.epoch <= before.epoch)
      this.#cluster.fail(`${name} has other data in epoch ${after.epoch}`);
    this.onChange(before, after);
  }

  #noteRemovals(before: Volume, after: Volume | undefined): void {
    for (const { id } of before.sets) {
      const isNamed = after?.data === id || after?.sets.some((set) => set.id === id);
      if (!isNamed && this.unwanted.has(id)) this.#doomed.add(id);
    }
    if (after !== undefined || !this.unwanted.has(before.id)) return;
    this.#doomed.add(before.id);
    const { hosts, checker, fail } = this.#cluster;
    const home = hosts.find(({ cellId }) => cellId === before.home);
    const user = home?.engine.running().find(({ spec: { identity } }) => {
      const isWanted = !checker.withdrawnAt.has(identity.instanceGuid);
      return isWanted && identity.volumes?.some(({ setId }) => setId === before.data);
    });
    if (home === undefined || user === undefined) return;
    const isAbandoned = [...this.lostRemovals].some(({ volumeId }) => volumeId === before.id);
    if (!isAbandoned || checker.isPresent(home.cellId))
      fail(`${before.name} is removed under ${whoIs(home, user)}`);
  }

  /** Checks a newly active set. It may lack only the rows that the operator was warned about. */
  #begins(volume: Volume, cellId: string, oldId: string | undefined, old: Counted | undefined): void {
    const { name, id: volumeId, data } = volume;
    const set = this.#setOn(cellId, data);
    const rows = set?.files.get(file) ?? '';
    const history = this.#history.get(volumeId) ?? [];
    const stated = volume.job?.kind === 'move' ? undefined : this.stated.get(data);
    const { at = Infinity } = stated ?? {};
    const sourceId =
      stated && (stated.at === undefined ? data : history.findLast(({ since }) => since <= at)?.setId);
    if (stated?.isOlder === false && sourceId !== oldId)
      this.#cluster.fail(`${name} continues with a copy of older data, and nobody was told`);
    const source = sourceId === undefined ? old : this.#counted.get(sourceId);
    const has = new Set(rows.split(' '));
    const lost = (source?.rows ?? '')
      .split(' ')
      .filter((row) => !has.has(row) && (this.#writtenAt[Number(row)] ?? 0) < at);
    if (this.#doomed.has(data)) this.#cluster.fail(`${data} counts as ${name}, but was removed`);
    // A new volume's directory may be recreated until it first becomes active.
    if (set !== undefined && !this.#counted.has(data)) this.burnt.delete(data);
    if (!this.burnt.has(data)) {
      if (set?.label.isComplete !== true)
        this.#cluster.fail(`${data} counts as ${name}, but is not complete`);
      if (lost.length > 0)
        this.#cluster.fail(`${data} counts as ${name}, but lacks the rows ${lost.join(' ')}`);
    }
    const epochs = this.#counted.get(data)?.epochs ?? new Set<number>();
    this.#counted.set(data, { name, volumeId, cellId, epochs, rows, isForsaken: false });
    this.#history.set(volumeId, [...history, { setId: data, since: this.#now }]);
  }
}

const whoIs = ({ name }: SimHost, { id, spec: { identity } }: FakeContainer): string =>
  `${id} of ${identity.guid}/${identity.index} on ${name}`;

function tell(volume: Volume | undefined): string {
  if (volume === undefined) return 'none';
  const { data, home, epoch, isNew, hold, job, ended = {}, sets } = volume;
  const last = Object.values(ended).sort((a, b) => b.at - a.at)[0];
  const parts = [
    `${data} on ${home} in epoch ${epoch}`,
    isNew && 'new',
    hold && 'held',
    job ? `${job.kind} continues` : last && `${last.outcome}: ${last.text}`,
    ...sets.map(({ kind, id, cellId }) => `${kind} ${id} on ${cellId}`),
  ];
  return parts.filter(Boolean).join(', ');
}
