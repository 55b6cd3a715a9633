/**
 * Assigns devices to new containers. The auction counts records, but a container can outlive its record after a task is
 * cancelled or a cell is lost, so this queries the engine for the devices in use.
 */

import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import { type AsksDevices, type DeviceCounts, devicesOf, deviceText } from '../../model/devices.ts';
import { containerKey } from '../core/container.ts';
import type { SpecOwner } from '../core/container-spec.ts';
import { chooseDevices, countedDevices, type Device, type HostDevices, usableWith } from '../core/devices.ts';
import type { Engine } from '../engine.ts';
import type { Host } from '../host.ts';
import { limit } from '../limit.ts';
import type { Container, ContainerSpec, Runtime } from '../runtime.ts';

const lookEveryMs = 1_000;
/** How long the cell may take to learn that a container must stop. The stop grace period is added to this. */
const patienceMs = 60_000;

interface Options {
  readonly runtime: Pick<Runtime, 'list'>;
  readonly engine: Pick<Engine, 'status'>;
  readonly clock: Clock;
  readonly host: Pick<Host, 'devices'>;
}

export class CellDevices {
  readonly #options: Options;
  readonly #owner: () => SpecOwner;
  readonly #inTurn = limit(1);
  /** Devices of containers that do not run yet, by `containerKey`. */
  readonly #reserved = new Map<string, readonly Device[]>();
  #counted: Pick<CellPresence, 'devices'> = {};

  constructor(options: Options, owner: () => SpecOwner) {
    this.#options = options;
    this.#owner = owner;
  }

  /** Device counts from the last scan. */
  get counted(): Pick<CellPresence, 'devices'> {
    return this.#counted;
  }

  async look(): Promise<HostDevices> {
    const { host, engine } = this.#options;
    const devices = usableWith(engine.status.name, (await host.devices?.()) ?? { found: [], problems: [] });
    this.#counted = countedDevices(devices);
    return devices;
  }

  /** Waits until the devices are free. Throws `InsufficientResources` when the host lacks them, or they stay in use. */
  async reserve(key: string, work: AsksDevices, signal: AbortSignal): Promise<void> {
    const wanted = devicesOf(work);
    if (wanted.size === 0) return;
    const { clock } = this.#options;
    const since = clock.monotonic();
    const found = await this.#find(wanted);
    for (;;) {
      const holders = await this.#inTurn.run(() => this.#take(key, found, wanted, signal), signal);
      if (holders === undefined) return;
      const graceMs = Math.max(
        0,
        ...holders.map(({ identity }) => identity.stopGraceMs ?? defaults.stopGraceMs),
      );
      if (clock.monotonic() - since > patienceMs + graceMs) {
        const names = holders.map(({ identity: { kind, guid, index } }) =>
          kind === 'lrp' ? `${guid}/${index}` : `task ${guid}`,
        );
        throw this.#lacks(wanted, [`in use by ${names.join(', ') || 'containers that are starting'}`]);
      }
      await clock.sleep(lookEveryMs, signal);
    }
  }

  addTo(spec: ContainerSpec): ContainerSpec {
    return { ...spec, devices: this.#reserved.get(containerKey(spec.identity)) };
  }

  /** Call once the container is running or has failed to start. From then on, the engine tracks its devices. */
  release(key: string): void {
    this.#reserved.delete(key);
  }

  async #find(wanted: DeviceCounts): Promise<readonly Device[]> {
    const { found, problems } = await this.look();
    if (chooseDevices(found, wanted, []) !== undefined) return found.filter(({ name }) => wanted.has(name));
    throw this.#lacks(
      wanted,
      problems.filter(({ name }) => wanted.has(name)).map(({ problem }) => problem),
    );
  }

  /** Reserves the devices and returns undefined, or returns the containers that are using them. */
  async #take(
    key: string,
    found: readonly Device[],
    wanted: DeviceCounts,
    signal: AbortSignal,
  ): Promise<Container[] | undefined> {
    // Read the reservations first, since a container may start and release its own during the list call.
    const taken = new Map<string, readonly string[]>();
    for (const [guid, devices] of this.#reserved)
      taken.set(
        guid,
        devices.map(({ id }) => id),
      );
    const holders = (await this.#options.runtime.list({ ...this.#owner(), signal })).filter(
      ({ state, deviceIds }) => state === 'running' && found.some(({ id }) => deviceIds?.includes(id)),
    );
    for (const { identity, deviceIds = [] } of holders) taken.set(containerKey(identity), deviceIds);
    taken.delete(key);
    const chosen = chooseDevices(found, wanted, [...taken.values()].flat());
    if (chosen === undefined) return holders;
    this.#reserved.set(key, chosen);
    return undefined;
  }

  #lacks(wanted: DeviceCounts, reasons: readonly string[]): SkepError {
    const { cellId } = this.#owner();
    const what = [...wanted].map(deviceText).join(' and ');
    const message = `host ${cellId} cannot provide ${what}: ${reasons.join('; ') || 'not enough available'}`;
    return new SkepError('InsufficientResources', message, { hint: `skep host show ${cellId}` });
  }
}
