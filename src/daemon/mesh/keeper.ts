/**
 * Updates this host's mesh interface from the peer list and probe results, and saves the state for the next boot. The
 * interface keeps working without it.
 */

import { isOlderList, type MeshList, meshListSchema } from '../../api/mesh/mesh-list.ts';
import type { MeshReport } from '../../api/mesh/mesh-report.ts';
import { pause, toNextBeat, type WakeableSleep, wakeableSleep } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { withPort } from '../../model/address.ts';
import type { BaseContext } from '../context.ts';
import { type DeviceState, isInForce, type MeshPlace, peersText } from './core/texts.ts';
import type { MeshDevice } from './device.ts';
import { describeInterface, ownEndpoint } from './enter.ts';
import { MeshFiles } from './files.ts';
import { PacketSizes } from './packet-size.ts';
import { MeshPeers } from './peers.ts';
import { MeshServers, type MeshServersOptions } from './servers.ts';

export interface KeeperOptions
  extends Pick<BaseContext, 'config' | 'clock' | 'rng' | 'log'>,
    Pick<MeshServersOptions, 'clientOf' | 'join' | 'signal'> {
  readonly place: MeshPlace;
  readonly port: number;
  readonly device: MeshDevice;
}

const probeEveryMs = 2_000;
const lookEveryMs = 10_000;
const retryMs = 2_000;
/** Long enough for a new host to try both the direct path and a relay. */
const cutOffAfterMs = 20_000;

export class MeshKeeper {
  readonly #options: KeeperOptions;
  readonly #files: MeshFiles;
  readonly #peers: MeshPeers;
  readonly #servers: MeshServers;
  readonly #sizes: PacketSizes;
  readonly #rest: WakeableSleep;
  readonly #registering: WakeableSleep;
  readonly #troubles = new Map<'interface' | 'record', string>();
  readonly #listeners = new Set<(list: MeshList) => void>();
  #list: MeshList;
  /** True once a server has sent the list. Registration waits for that, since the saved list may be stale. */
  #isListed = false;
  #driver: DeviceState['driver'] | undefined;
  #isDue = false;
  #told = '';
  #cutOffSince: number | undefined;

  constructor(options: KeeperOptions) {
    const { config, clock, log, signal, place } = options;
    this.#options = options;
    this.#files = new MeshFiles(config.dataDir);
    const { list, paths } = this.#files.memory();
    this.#list = list;
    this.#peers = new MeshPeers(paths, log);
    this.#sizes = new PacketSizes({ address: place.address, clock, signal });
    this.#rest = wakeableSleep(clock, signal);
    this.#registering = wakeableSleep(clock, signal);
    this.#servers = new MeshServers({
      ...options,
      name: config.name,
      ownApi: withPort(place.address, config.ports.api),
      list: () => this.#list,
      report: () => this.#report(),
      healthOf: (name) => this.#peers.healthOf(name),
      heard: (heard) => this.#heard(heard),
    });
  }

  /** Brings up the interface or adopts an existing one. Throws on failure. */
  async begin(): Promise<void> {
    const { config, place, device } = this.#options;
    const isNew = await describeInterface(config, place);
    await this.#settle(isNew ? undefined : await device.read());
  }

  async run(): Promise<void> {
    this.#servers.follow();
    await Promise.all([
      this.#keepSettled(),
      this.#keepProbing(),
      this.#keepRegistered(),
      this.#servers.seek(),
    ]);
  }

  /** Calls the listener with each list that a server sends. */
  onList(listener: (list: MeshList) => void): void {
    this.#listeners.add(listener);
  }

  #wake(): void {
    this.#isDue = true;
    this.#rest.end();
  }

  #heard(given: MeshList): void {
    const list = meshListSchema.parse(given);
    if (!isOlderList(list, this.#list)) {
      // Keeps the known servers if the list has none, as happens right after a restore.
      this.#list = list.servers.length === 0 ? { ...list, servers: this.#list.servers } : list;
      this.#isListed = true;
      this.#servers.follow();
      this.#registering.end();
      for (const listener of this.#listeners) listener(list);
    }
    this.#wake();
  }

  async #keepProbing(): Promise<void> {
    const { device, clock, signal } = this.#options;
    do {
      await this.#peers.probe(device, () => this.#wake());
      this.#noteCutOff();
    } while (await pause(clock, toNextBeat(clock, probeEveryMs), signal));
  }

  async #keepSettled(): Promise<void> {
    const { device, clock, signal } = this.#options;
    while (!signal.aborted) {
      this.#isDue = false;
      const isDone = await this.#try('interface', async () => this.#settle(await device.read()));
      const { peers, ...rest } = this.#report();
      const gist = peers.map((one) => [
        one.peer,
        one.answers,
        one.via,
        one.direct,
        one.direct && one.endpoint,
      ]);
      const told = JSON.stringify([rest, gist]);
      if (told !== this.#told) this.#servers.tell();
      this.#told = told;
      if (!isDone) await pause(clock, retryMs, signal);
      else if (!this.#isDue) await this.#rest.take(toNextBeat(clock, lookEveryMs));
    }
  }

  async #settle(found: DeviceState | undefined): Promise<void> {
    const { config, device, clock, log, port } = this.#options;
    const files = this.#files;
    const list = this.#list;
    const registered = list.hosts.find(({ name }) => name === config.name)?.publicKey;
    if (registered !== undefined && registered === files.nextKey()) {
      files.useNextKey();
      log.info('mesh.key_changed', { publicKey: registered });
    }
    const publicKey = files.publicKey();
    const others = list.hosts.filter(({ name }) => name !== config.name);
    const peers = this.#peers.choose(others, this.#servers.sights(), found, clock.monotonic());
    const text = peersText(port, peers);
    this.#driver = found?.driver;
    // Apply before saving, so a full or slow disk cannot keep a revoked host connected.
    if (found !== undefined && !isInForce(found, { publicKey, port, peers })) await device.loadPeers(text);
    await files.put('peers.conf', text);
    await files.remember({ list, paths: this.#peers.memory });
    if (found !== undefined) return;
    await device.raise();
    this.#driver = (await device.read())?.driver;
    if (this.#driver === undefined)
      throw new SkepError('Unavailable', 'the mesh interface failed to come up');
    log.info('mesh.up', { address: this.#options.place.address, driver: this.#driver });
  }

  async #keepRegistered(): Promise<void> {
    const { clock, signal } = this.#options;
    while (!signal.aborted) {
      const before = this.#list;
      if (!(await this.#try('record', () => this.#register()))) await pause(clock, retryMs, signal);
      else if (before === this.#list) await this.#registering.take(toNextBeat(clock, lookEveryMs));
      else await pause(clock, retryMs / 10, signal);
    }
  }

  /** Keeps both the old and new keys until the list has the new one, so a crash always leaves a working key. */
  async #register(): Promise<void> {
    if (!this.#isListed) return;
    const { config, place } = this.#options;
    const files = this.#files;
    const own = this.#list.hosts.find(({ name }) => name === config.name);
    const isAsked = own?.needsNewKey === true && own.publicKey === files.publicKey();
    const publicKey = files.nextKey() ?? (isAsked ? files.makeNextKey() : files.publicKey());
    const [address, endpoint] = [place.address, ownEndpoint(config)];
    if (own?.publicKey === publicKey && own.address === address && own.endpoint === endpoint) return;
    this.#heard(await this.#servers.register({ publicKey, address, endpoint }));
  }

  async #try(part: 'interface' | 'record', work: () => Promise<void>): Promise<boolean> {
    const { log, signal } = this.#options;
    try {
      await work();
      if (this.#troubles.delete(part)) this.#wake();
      return true;
    } catch (error) {
      const what = part === 'record' ? 'register its key and endpoint' : 'update its mesh interface';
      const hint = error instanceof SkepError && error.hint !== undefined ? `; ${error.hint}` : '';
      const reason = `cannot ${what}: ${messageOf(error)}${hint}`.slice(0, 490);
      if (!signal.aborted && this.#troubles.get(part) !== reason) log.warn('mesh.trouble', { reason });
      this.#troubles.set(part, reason);
      return false;
    }
  }

  /** Logs a warning if the servers are reachable only outside the tunnel. install.sh looks for this line. */
  #noteCutOff(): void {
    const { clock, log } = this.#options;
    const { hosts, servers } = this.#list;
    const isCutOff =
      this.#servers.isHeard && servers.every(({ name }) => this.#peers.healthOf(name) === 'broken');
    const since = isCutOff ? (this.#cutOffSince ?? clock.monotonic()) : undefined;
    this.#cutOffSince = since;
    if (since === undefined || clock.monotonic() - since < cutOffAfterMs) return;
    this.#cutOffSince = Infinity;
    const tried = hosts.filter(({ name, endpoint }) => endpoint && servers.some((one) => one.name === name));
    const where = tried.map(({ name, endpoint }) => `${name} at ${endpoint}`).join(', ');
    log.warn('mesh.cut_off', {
      reason: `a server is reachable over TCP, but there is no WireGuard response from ${where}`,
      hint: 'allow UDP to that address and port in all firewalls, or fix --endpoint on that host',
    });
  }

  #report(): MeshReport {
    const { device, clock, port } = this.#options;
    const addresses = new Map(this.#list.hosts.map(({ name, address }) => [name, address]));
    return {
      driver: this.#driver,
      trouble: [...this.#troubles.values()].join('. ') || undefined,
      local: device
        .localAddresses()
        .slice(0, 4)
        .map((address) => withPort(address, port)),
      peers: this.#peers.report(clock.now()).map((one) => {
        const address = one.answers ? addresses.get(one.peer) : undefined;
        return address === undefined ? one : { ...one, largestPacket: this.#sizes.of(address, one.via) };
      }),
    };
  }
}
