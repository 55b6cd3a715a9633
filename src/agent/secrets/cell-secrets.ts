/**
 * Fetches the secrets and files of this cell's containers from the servers. They are kept for the container's lifetime,
 * so a crashed instance can restart while the servers are unreachable.
 */

import type { InstanceActivity } from '../../api/workloads/instance-activity.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import { type DirectoryEntry, unpackDirectory } from '../../base/directory-archive.ts';
import type { Log } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { defaults } from '../../model/defaults.ts';
import { definitionOf } from '../../model/desired-lrp.ts';
import { hasSecrets, type KnownUse, type SecretUser, secretText, usesOf } from '../../model/secret-use.ts';
import { containersOf } from '../../model/sidecar-use.ts';
import { isSameVolume, type Mounting, volumesOf } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import type { Assigned } from '../core/assignments.ts';
import type { Container, ContainerIdentity, ContainerSpec } from '../core/container.ts';
import { optionHider, type WithOptions } from '../core/hide-options.ts';
import { type Hide, spelledIn, type Work } from '../core/hide-secrets.ts';
import type { InstanceView } from '../core/instance-step.ts';
import { lrpOfPart } from '../core/sidecars.ts';
import { isDefinite, type Links } from '../links/links.ts';
import type { Runtime } from '../runtime.ts';
import type { SecretDirectory } from './directory.ts';
import { type Fetched, HeldSecrets } from './held.ts';

/** No server can supply the secret right now. The instance is not at fault, so it waits. */
export class SecretAway extends SkepError {}

interface Owners {
  /** True if the owner has a container or may get one. */
  has(owner: string): boolean;
}

interface Instances extends Owners {
  readonly hasListed: boolean;
  get(owner: string): InstanceView | undefined;
}

interface Options {
  readonly secretsDirectory?: SecretDirectory | undefined;
  readonly links: Pick<Links, 'request'>;
  readonly runtime: Pick<Runtime, 'kill'>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  units(): readonly [Instances, Owners];
  assigned(): Assigned;
}

/** `owner` is the instance guid of a container, or the attempt of a task. */
export class CellSecrets {
  readonly #options: Options;
  readonly #held = new Map<string, HeldSecrets>();
  readonly #troubles = new Map<string, { readonly reason: string; readonly times: number }>();
  /** Started only once the cell holds secrets. */
  #loop: Loop | undefined;

  constructor(options: Options) {
    this.#options = options;
    for (const owner of options.secretsDirectory?.owners() ?? []) this.#heldBy(owner);
  }

  /** Fetches any missing secrets. Throws `SecretAway` for a temporary failure, or another error for a permanent one. */
  async ensure(owner: string, work: SecretUser & Work, signal: AbortSignal): Promise<void> {
    this.#noteSpelled(owner, work);
    if (!hasSecrets(work)) return;
    const held = this.#heldBy(owner);
    const uses = usesOf(work);
    if (held.has(uses)) return;
    const [instances] = this.#options.units();
    // An exited container no longer has an assignment.
    const { secretsStamp: stamp } =
      instances.get(owner)?.assigned ??
      [...this.#options.assigned().lrps.values()].find(({ desired }) => desired === work) ??
      {};
    const values = await this.#fetch([...uses.entries()], signal);
    held.fill(
      await Promise.all(values.map(async (one) => ({ ...one, entries: await entriesOf(one) }))),
      work,
      stamp,
    );
  }

  /** Returns the spec with the secrets that `ensure` fetched. */
  addTo(spec: ContainerSpec, work: SecretUser & Work): ContainerSpec {
    const hides = this.#hidesOf(work);
    const marked = hides === undefined ? spec : { ...spec, identity: { ...spec.identity, hides } };
    return hasSecrets(work) ? this.#heldBy(spec.identity.instanceGuid).addTo(marked, usesOf(work)) : marked;
  }

  #hidesOf(work: SecretUser & Work): ContainerIdentity['hides'] {
    if (usesOf(work).some(({ kind }) => kind === 'secret')) return 'secrets';
    return this.#options.secretsDirectory !== undefined && spelledIn(work).length > 0
      ? 'passwords'
      : undefined;
  }

  /**
   * Returns the masking function for a container's log. A reboot erases secrets but not logs, so this refetches them,
   * and throws if it cannot.
   */
  async logHider({ id, identity }: Pick<Container, 'id' | 'identity'>, signal: AbortSignal): Promise<Hide> {
    const owner = identity.instanceGuid;
    const work = this.#workOf(identity);
    // The containers of older releases have no such label.
    const hides = identity.hides ?? (work && this.#hidesOf(work));
    if (hides === undefined) return this.hider(owner);
    const refusal = (why: string): SkepError =>
      new SkepError(
        'InvalidStateTransition',
        `cannot mask the secrets in this log, because its host has restarted and ${why}`,
        {
          hint: `to read the unmasked log, run as root on ${identity.cellId}: docker logs ${id.slice(0, 12)}`,
        },
      );
    if (this.#held.get(owner)?.knows(hides) !== true) {
      if (work === undefined) throw refusal('no longer knows which secrets the container used');
      await this.ensure(owner, work, signal).catch((error: unknown) => {
        throw refusal(messageOf(error));
      });
    }
    const [atStart, known] = [identity.secretsStamp, this.#held.get(owner)?.firstStamp];
    if (atStart !== undefined && known !== undefined && atStart !== known)
      throw refusal('one of the secrets has changed since the container started');
    return this.hider(owner);
  }

  /**
   * Like `logHider`, but stored lines cannot be masked later. For an unlabelled container, it throws until the
   * assignments show whether there are secrets.
   */
  async storedLogHider(container: Pick<Container, 'id' | 'identity'>, signal: AbortSignal): Promise<Hide> {
    if (container.identity.hides === undefined && this.#options.assigned().revision < 0)
      throw new SkepError(
        'Unavailable',
        'still waiting for a server to send the secrets to mask in this log',
      );
    return await this.logHider(container, signal);
  }

  /** Returns the container's task, or its LRP definition if an instance on this cell still uses it. */
  #workOf({ kind, guid, instanceGuid, definition }: ContainerIdentity): (SecretUser & Work) | undefined {
    const { tasks, lrps } = this.#options.assigned();
    if (kind === 'task') return [...tasks.values()].find(({ attempt }) => attempt === instanceGuid);
    return [...lrps.values()].find(
      ({ desired }) => desired.guid === guid && definitionOf(desired) === definition,
    )?.desired;
  }

  /**
   * Returns a function that substitutes secret references in a check. The values survive agent restarts, so no server
   * is needed.
   */
  async filler(
    owner: string,
    work: SecretUser & Work,
    signal: AbortSignal,
    sidecar?: string,
  ): Promise<(text: string) => string> {
    if (usesOf(work).every(({ ref }) => ref === undefined)) return (text) => text;
    await this.ensure(owner, work, signal);
    return this.#heldBy(owner).filler(usesOf(work), sidecar);
  }

  /** The arguments of an instance's container, with the values of their secret references. */
  async argsOf(owner: string, sidecar: string | undefined, signal: AbortSignal): Promise<string[]> {
    const desired = this.#options.units()[0].get(owner)?.desired;
    if (desired === undefined) return [];
    return lrpOfPart(desired, sidecar).action.args.map(await this.filler(owner, desired, signal, sidecar));
  }

  #noteSpelled(owner: string, work: Work): void {
    const spelled = this.#options.secretsDirectory === undefined ? [] : spelledIn(work);
    if (spelled.length > 0) this.#heldBy(owner).noteSpelled(spelled);
  }

  /**
   * Returns a function that masks the container's secrets, including later values, and the passwords in its definition.
   */
  hider(owner: string): Hide {
    // An older release may have started the container without recording its passwords.
    this.#noteSpelled(owner, this.#options.units()[0].get(owner)?.desired ?? {});
    const held = this.#held.get(owner);
    return (text) => held?.hider()(text) ?? text;
  }

  /** Masks engine errors, which may also quote variables and driver options. */
  errorHider(owner: string, task?: WithOptions & Mounting): Hide {
    const hide = this.hider(owner);
    const work = task ?? this.#options.units()[0].get(owner)?.desired;
    if (work === undefined) return hide;
    const uses = volumesOf(work);
    const volumes = this.#options
      .assigned()
      .volumes.records.filter((one) => uses.some((use) => isSameVolume(one, use)));
    return (text) =>
      containersOf<WithOptions>(work).reduce((rest, one) => optionHider(one, volumes)(rest), hide(text));
  }

  /** Why a running instance does not have the newest values. */
  troubleOf(owner: string): Pick<InstanceActivity, 'trouble'> {
    const problem = this.#troubles.get(owner);
    return problem === undefined ? {} : { trouble: { ...problem, againAt: this.#options.clock.now() } };
  }

  /** Schedules a refresh of the secrets. Call it when assignments or containers change. */
  look(): void {
    if (this.#held.size === 0) return;
    const pace = { everyMs: defaults.cellSweepMs, debounceMs: 20, maxDelayMs: 200 };
    this.#loop ??= startLoop({ ...this.#options, ...pace, name: 'secrets', pass: () => this.#pass() });
    this.#loop.wake();
  }

  #heldBy(owner: string): HeldSecrets {
    const { secretsDirectory } = this.#options;
    if (secretsDirectory === undefined)
      throw new SkepError('InvalidConfig', 'this host has no directory for secrets');
    const held = this.#held.get(owner) ?? new HeldSecrets(secretsDirectory, owner);
    this.#held.set(owner, held);
    return held;
  }

  async #fetch(uses: readonly (readonly [number, KnownUse])[], signal: AbortSignal): Promise<Fetched[]> {
    const values: Fetched[] = [];
    for (const [at, use] of uses) {
      const { kind, name, version } = use;
      try {
        const { base64, names, domains } = await this.#options.links.request(
          'secret',
          { kind, name, version },
          { signal },
        );
        values.push({ at, use, value: Buffer.from(base64, 'base64'), names, domains });
      } catch (cause) {
        if (isDefinite(cause)) throw cause;
        const hint = cause instanceof SkepError && cause.hint !== undefined ? ` (${cause.hint})` : '';
        const message = `the host cannot fetch ${secretText(use)}: ${messageOf(cause)}${hint}`;
        throw new SecretAway('Unavailable', message, { cause });
      }
    }
    return values;
  }

  /** A failure for one container does not block the others. It is rethrown at the end, so the loop retries. */
  async #pass(): Promise<void> {
    const [instances, tasks] = this.#options.units();
    if (!instances.hasListed) return;
    for (const [owner, held] of this.#held) {
      try {
        const instance = instances.get(owner);
        if (instance !== undefined) await this.#refresh(instance, held);
        else if (!instances.has(owner) && !tasks.has(owner)) {
          held.remove();
          this.#held.delete(owner);
        }
        this.#troubles.delete(owner);
      } catch (error) {
        const times = 1 + (this.#troubles.get(owner)?.times ?? 0);
        this.#troubles.set(owner, { reason: clipReason(messageOf(error)), times });
      }
    }
    const [trouble] = this.#troubles.values();
    if (trouble !== undefined) throw new SkepError('Unavailable', trouble.reason);
  }

  async #refresh({ assigned: lrp, container, sidecars }: InstanceView, held: HeldSecrets): Promise<void> {
    const { runtime, signal, log } = this.#options;
    if (lrp?.secretsStamp === undefined || lrp.secretsStamp === held.stamp) return;
    // A program that is still starting may not listen for the signal yet.
    if (container?.state !== 'running' || lrp.actual.containerId !== container.id) return;
    const uses = [...usesOf(lrp.desired).entries()].filter(([, use]) => use.signal !== undefined);
    for (const owed of held.rewrite(await this.#fetch(uses, signal))) {
      const [name = '', sidecar] = owed.split(' ');
      const to = sidecar === undefined ? container : sidecars?.get(sidecar)?.container;
      if (to !== undefined) await runtime.kill(to.id, name, { signal });
      log.info('instance.signalled', {
        instance: `${lrp.actual.guid}/${lrp.actual.index}`,
        signal: name,
        sidecar,
      });
    }
    held.signalled(lrp.secretsStamp);
  }
}

async function entriesOf({ use, value }: Fetched): Promise<DirectoryEntry[] | undefined> {
  try {
    return use.folder ? await unpackDirectory(value) : undefined;
  } catch (cause) {
    const message = `${secretText(use)} is not a gzipped tar archive of a directory: ${messageOf(cause)}`;
    throw new SkepError('InvalidRequest', message, { cause });
  }
}
