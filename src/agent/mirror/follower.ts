/** Builds one follower on this host, keeps it replaying, and seals it for a failover. */

import type { FollowerStatus, WalPosition } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { exactBackoffMs } from '../../base/core/backoff.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { mirrorPort } from '../../model/reserved-ports.ts';
import type { WalMark } from '../../model/volume-mirror.ts';
import { volumeText } from '../../model/volume-use.ts';
import { alteredText } from '../../wording/mirror/text.ts';
import { limit } from '../limit.ts';
import type { SetLabel } from '../volumes/core/set-label.ts';
import { requireFreeSpace } from '../volumes/free-space.ts';
import { compareHistory } from './history.ts';
import type { MirrorHost } from './ports.ts';
import { isAheadIn } from './postgres/core/scripts.ts';
import { PostgresReplica, type ReplicaSetup } from './postgres/replica.ts';

const checkEveryMs = { cloning: 500, following: 2_000, sealed: 60_000 };
const retryDelay = { firstMs: 1_000, maxMs: 300_000 };
/** A follower that has run for this long without an error starts over with the shortest delay. */
const recoveredMs = 60_000;
/** The primary refuses connections until it has received the follower's certificate. */
const tunnelSetupMs = 20_000;

const altered: FollowerStatus = { phase: 'sealed', isDown: true, error: alteredText };

export class FollowerRole {
  readonly #host: MirrorHost;
  readonly #id: string;
  readonly #replica: PostgresReplica;
  readonly #turn = limit(1);
  #status: FollowerStatus = { phase: 'cloning' };
  #config: { wanted?: string | undefined; copied?: string | undefined } = {};
  #image: string | undefined;
  #failures = { count: 0, at: 0 };
  #dueAt = 0;
  #firstRefusedAt: number | undefined;
  #sealing: Promise<WalPosition> | undefined;

  constructor(host: MirrorHost, id: string) {
    this.#host = host;
    this.#id = id;
    this.#replica = new PostgresReplica(host, id);
  }

  get status(): FollowerStatus {
    return { ...this.#status, configHash: this.#config.copied };
  }

  expectConfig(hash: string | undefined): void {
    this.#config.wanted = hash ?? this.#config.wanted;
  }

  /** Never throws. */
  async supervise(record: AssignedVolume): Promise<void> {
    const { clock, log, signal } = this.#host;
    if (clock.monotonic() < this.#dueAt || record.mirror?.isInDoubt === true) return;

    try {
      // Neither a pull nor a request to a dead primary may delay a seal, so both run outside the lock.
      await this.#pullImage(record);
      this.#status = await this.#turn.run(() => this.#advance(record), signal);
      await this.#copyConfig();

      const { phase } = this.#status;
      if (phase === 'following' && clock.monotonic() - this.#failures.at > recoveredMs)
        this.#failures.count = 0;
      this.#dueAt = clock.monotonic() + checkEveryMs[phase];
    } catch (error) {
      const reason = messageOf(error);
      log.warn('mirror.follower_failed', { volume: volumeText(record), reason });
      this.#status = { phase: this.#status.phase, error: reason, isDown: true };
      this.#image = undefined;
      this.#failures = { count: this.#failures.count + 1, at: clock.monotonic() };
      this.#dueAt = clock.monotonic() + exactBackoffMs(retryDelay, this.#failures.count);
    }
  }

  /** Resolves once the copy is durable, and can never confirm a commit again. */
  seal(record: AssignedVolume): Promise<WalPosition> {
    // A finished seal is checked again, since the promotion may come much later.
    this.#sealing ??= this.#turn
      .run(() => this.#host.volumes.using(this.#id, () => this.#seal(record)), this.#host.signal)
      .finally(() => (this.#sealing = undefined));
    return this.#sealing;
  }

  async #seal(record: AssignedVolume): Promise<WalPosition> {
    const { volumes, signal } = this.#host;
    const setup = this.#setupOf(record);

    // The volume lock keeps a repeated request from touching a copy that the service has started on.
    return await volumes.inTurn(record.volumeId, signal, async () => {
      const label = await volumes.folders.read(this.#id);
      if (setup === undefined || label?.isComplete !== true || label.hasCounted === true)
        throw new SkepError('ResourceNotFound', 'the mirror is missing or incomplete');

      if (await this.#stopIfAltered(record, label)) throw new SkepError('ResourceConflict', alteredText);

      await volumes.folders.stamp(this.#id, { isSealed: true });
      this.#status = { phase: 'sealed' };
      const fork = await this.#replica.seal(setup);
      if (fork === null || fork.lsn >= (this.#markIn(record)?.lsn ?? 0)) return fork;

      // Replay ended early, so part of its log is missing.
      await this.#setAside(record);
      throw new SkepError('ResourceConflict', alteredText);
    });
  }

  /** The last point that the copy is known to have replayed, once it has been in sync. */
  #markIn({ mirror }: AssignedVolume): WalMark | undefined {
    const follower = [...(mirror?.followers ?? []), mirror?.retired].find((one) => one?.id === this.#id);
    return follower?.syncedUntil === undefined ? undefined : follower.mark;
  }

  /** PostgreSQL keeps confirming commits into deleted files, so the directory is checked from outside. */
  async #stopIfAltered(record: AssignedVolume, label: SetLabel): Promise<boolean> {
    const { ports, volumes } = this.#host;
    const setup = this.#setupOf(record);
    if (setup === undefined || !label.isComplete) return false;

    const [{ root, database }, mark] = [setup, this.#markIn(record)];
    const directoryId = await this.#identify(setup);
    const history = mark && (await compareHistory(ports.databaseFiles, root, database.subpath, mark));
    const isSame = directoryId !== undefined && directoryId === (label.directoryId ?? directoryId);
    if (label.isAltered || !isSame || history === 'diverged')
      return await this.#setAside(record).then(() => true);

    // Seeds and followers created by 0.4.0 have no directory ID yet.
    if (label.directoryId === undefined) await volumes.folders.stamp(this.#id, { directoryId });
    return false;
  }

  async #identify({ root, database }: ReplicaSetup): Promise<string | undefined> {
    const found = await this.#host.ports.databaseFiles.identify(root, database.subpath);
    return found && `${found.files},${found.changedAt}`;
  }

  async #setAside(record: AssignedVolume): Promise<void> {
    this.#host.log.warn('mirror.follower_altered', { volume: volumeText(record), copy: this.#id });
    await this.#replica.remove();
    await this.#host.volumes.folders.stamp(this.#id, { isSealed: true, isAltered: true });
  }

  #setupOf({ mirror }: AssignedVolume): ReplicaSetup | undefined {
    const { ports, volumes } = this.#host;
    const { container, database } = (mirror?.retired?.id === this.#id ? mirror.retired : mirror) ?? {};
    const paths = { root: volumes.folders.pathOf(this.#id), source: ports.tunnel.socketDirectory(this.#id) };
    return container && database && { ...container, database, ...paths };
  }

  async #pullImage({ mirror }: AssignedVolume): Promise<void> {
    const image = mirror?.isUnused ? undefined : mirror?.container?.image;
    if (image !== undefined && image !== this.#image)
      await this.#host.images.ensure(image, { signal: this.#host.signal });
    this.#image = image;
  }

  async #advance(record: AssignedVolume): Promise<FollowerStatus> {
    const { ports, volumes, signal } = this.#host;
    const label = (await volumes.folders.read(this.#id)) ?? (await this.#adoptSeed(record));
    if (label?.isAltered === true) return altered;
    if (label?.isSealed === true || label?.hasCounted === true) return { phase: 'sealed' };
    if (label !== undefined && (await this.#stopIfAltered(record, label))) return altered;

    const setup = record.mirror?.isUnused ? undefined : this.#setupOf(record);
    if (setup === undefined || label === undefined) await this.#replica.remove();
    if (setup === undefined || record.mirror?.primary === undefined)
      return { phase: label?.isComplete ? 'following' : 'cloning' };

    if (label?.isComplete !== true) {
      if (this.#status.percent === undefined && !(await ports.tunnel.probe(this.#id)))
        return { phase: 'cloning', error: this.#connectionError(record) };

      const percent = await this.#replica.clone(setup, () => this.#createDirectory(record, setup));
      if (percent !== 'done') return { phase: 'cloning', percent };
      await volumes.folders.stamp(this.#id, { directoryId: await this.#identify(setup) });
      await volumes.folders.complete(this.#id, { signal });
    }

    const error = await this.#replica.follow(setup);
    return { phase: 'following', error, isAhead: isAheadIn(error) };
  }

  #connectionError({ home }: AssignedVolume): string | undefined {
    const now = this.#host.clock.monotonic();
    this.#firstRefusedAt ??= now;
    if (now - this.#firstRefusedAt < tunnelSetupMs) return undefined;
    return `it cannot connect to TCP port ${mirrorPort} on ${home}`;
  }

  async #createDirectory(record: AssignedVolume, { root, database }: ReplicaSetup): Promise<void> {
    const { ports, volumes, engine, signal } = this.#host;
    await volumes.folders.remove(this.#id, { signal });
    await requireFreeSpace(volumes, record.mirror?.bytes || 1);
    await volumes.folders.begin({ ...record, id: this.#id });

    const { uid = 0, gid = 0 } = engine.status.remappedTo ?? {};
    await ports.databaseFiles.create(root, database.subpath, {
      uid: uid + database.uid,
      gid: gid + database.gid,
    });
  }

  /** Turns the previous primary's data into this follower. The leader has checked that it has nothing the new one lacks. */
  async #adoptSeed({ volumeId, epoch, mirror }: AssignedVolume): Promise<SetLabel | undefined> {
    const { volumes, signal } = this.#host;
    const { folders } = volumes;
    const seed = mirror?.followers.find(({ id }) => id === this.#id)?.seed;
    if (seed === undefined) return undefined;

    return await volumes.whileStopped(volumeId, signal, async () => {
      const label = await folders.read(seed);
      if (label?.volumeId !== volumeId || label.epoch >= epoch) return undefined;

      await folders.stamp(seed, { hasCounted: false });
      await folders.rename(seed, this.#id);
      await folders.complete(this.#id, { signal });
      return await folders.read(this.#id);
    });
  }

  async #copyConfig(): Promise<void> {
    const { wanted, copied } = this.#config;
    if (wanted === copied || this.#status.phase !== 'following' || this.#image === undefined) return;

    await this.#replica.copyConfig().then(
      () => (this.#config.copied = wanted),
      (error: unknown) =>
        (this.#status.error ??= `it cannot copy the configuration files: ${messageOf(error)}`),
    );
  }
}
