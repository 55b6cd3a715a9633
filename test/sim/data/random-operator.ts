/** Runs ordinary commands in random order. After a restore it follows Skep's advice, though not always immediately. */

import { SkepError } from '../../../src/base/core/errors.ts';
import { intBetween, type Rng, seededRng } from '../../../src/base/core/rng.ts';
import { isPreparingDrain } from '../../../src/model/pending-drain.ts';
import { volumeIdOf, volumeText } from '../../../src/model/volume-use.ts';
import { foundSets, laterSet, latestSet, renamedSet } from '../../../src/server/mounts/found.ts';
import type { Shop } from './shop.ts';
import { type Database, databases } from './shop-file.ts';

const withVolumes = ['db', 'vpn'] as const;

export class RandomOperator {
  readonly #shop: Shop;
  readonly #rng: Rng;
  #backup: Uint8Array | undefined;
  #names = 0;

  readonly #commands: Record<string, () => Promise<unknown>> = {
    'update an image': () => this.#raise(this.#oneOf(databases)),
    'add a migration': () => this.#raise('migrate'),
    'mount other data': () => this.#mountOther(),
    'set the secret': () => this.#shop.setSecret(),
    restart: () => this.#shop.restart(this.#oneOf(databases)),
    'run a job': () => this.#runJob(),
    rehearse: () => this.#rehearse(),
    'move a volume': () => this.#shop.move(this.#volumeOf(this.#oneOf(withVolumes)), this.#isTrue(0.5)),
    'drain a host': () => this.#drain(),
    'prune Docker': () => this.#prune(),
    'rename a volume': () => this.#rename(),
    'use an old copy': () => this.#useOldCopy(),
    'remove old copies': () => this.#removeOldCopies(),
  };

  constructor(shop: Shop, seed: number) {
    this.#shop = shop;
    this.#rng = seededRng(seed);
    if (shop.file.cache === undefined) return;
    this.#commands['restart the cache'] = () => shop.restart('cache');
    this.#commands['update the cache'] = () => {
      shop.file.cache = (shop.file.cache ?? 0) + 1;
      return this.#deploy();
    };
  }

  /** Runs a few commands, restores a backup from that period, and then recovers the latest state. */
  async playRound(): Promise<void> {
    await this.#save();
    if (this.#shop.file.failover) await this.#type('lose a host', () => this.#failHost(this.#isTrue(0.5)));
    for (let count = intBetween(this.#rng, 2, 4); count > 0; count--) await this.#typeAny();
    await this.#type('restore the store', () => this.#restore());
    if (this.#isTrue(0.5)) await this.#type('remove old copies', () => this.#removeOldCopies());
    if (this.#isTrue(0.3)) await this.#typeAny();
    // Unknown containers stop within a minute, and kept rehearsals end.
    await this.#shop.stage.advance(65_000);
    // An apply gives the `VOLUME` of the cache this volume, once it knows the image.
    const ofCache = this.#shop.file.cache === undefined ? [] : ['shop/cache-data.0'];
    for (const text of [...withVolumes.map((service) => this.#volumeOf(service)), ...ofCache])
      await this.#type('choose the data', () => this.#chooseNewest(text));
    await this.#type('deploy', () => this.#deploy());
    await this.#bringAllUp();
  }

  /** Rows are considered readable only if following the advice gets the services running. */
  async #bringAllUp(): Promise<void> {
    const shop = this.#shop;
    const isUp = (service: Database) => shop.instance(service)?.state === 'RUNNING';
    await shop.stage.until(() => databases.every(isUp), 120_000);
    await shop.settle();
  }

  /** Takes a host down for longer than a failover takes. */
  async #failHost(isPartition: boolean): Promise<void> {
    const shop = this.#shop;
    await shop.stage.advance(intBetween(this.#rng, 0, 40_000));
    const home = shop.volume(this.#volumeOf(this.#oneOf(withVolumes)))?.home;
    const host = shop.stage.cluster.hosts.find(({ name }) => name === home);
    if (host === undefined) return;

    const recover = isPartition ? shop.isolate(host) : () => host.startAgent();
    if (!isPartition) host.lose();
    await shop.stage.advance(100_000);
    recover();
  }

  /** In half of the drains, the agent of the source or the destination is killed along the way. */
  async #drain(): Promise<void> {
    const shop = this.#shop;
    const id = shop.volume(this.#volumeOf(this.#oneOf(withVolumes)))?.home;
    if (id === undefined) return;

    const specOf = () => shop.state.cellSpecs.get(id)?.value;
    await shop.ask('drainCell', { params: { id }, body: { moveVolumes: true, deadlineMs: null } });
    await shop.stage.advance(intBetween(this.#rng, 500, 15_000));
    if (this.#isTrue(0.5)) {
      const host = shop.host(this.#oneOf([id, specOf()?.pendingDrain?.moves[0]?.to ?? id]));
      host.killAgent();
      await shop.stage.advance(5_000);
      host.startAgent();
    }

    await shop.stage.until(() => !isPreparingDrain(specOf()), 600_000);
    await shop.stage.advance(20_000);
    await shop.ask('undrainCell', { params: { id } });
  }

  /** Removes stopped containers on every host, as `docker system prune` does, in the middle of a deployment. */
  async #prune(): Promise<void> {
    const { stage } = this.#shop;
    await this.#raise(this.#oneOf([...databases, 'migrate'] as const));
    for (let round = 0; round < 20; round++) {
      await stage.advance(intBetween(this.#rng, 0, 1_000));
      for (const { engine } of stage.cluster.hosts)
        for (const { id, state } of engine.containers.values()) if (state !== 'running') engine.vanish(id);
    }
  }

  #typeAny(): Promise<void> {
    return this.#type(...this.#oneOf(Object.entries(this.#commands)));
  }

  async #type(name: string, command: () => Promise<unknown>): Promise<void> {
    const { log } = this.#shop.stage;
    log.add('operator', name);
    try {
      await command();
    } catch (error) {
      if (!(error instanceof SkepError) || error.code === 'Internal') throw error;
      log.add('operator', `is refused: ${error.message}`);
    }
    await this.#maySave(0.15);
    await this.#shop.settle();
  }

  #oneOf<T>(all: readonly T[]): T {
    return all[intBetween(this.#rng, 0, all.length - 1)] as T;
  }

  #isTrue(chance: number): boolean {
    return this.#rng.next() < chance;
  }

  #newName(): string {
    return `new${++this.#names}`;
  }

  #volumeOf(service: Database): string {
    return `shop/${this.#shop.file.places[service]}`;
  }

  async #save(): Promise<void> {
    this.#backup = await this.#shop.save();
  }

  /** Backups are scheduled, so they can also happen in the middle of a command. */
  async #maySave(chance: number): Promise<void> {
    if (!this.#isTrue(chance)) return;
    await this.#shop.stage.advance(intBetween(this.#rng, 0, 1_500));
    await this.#save();
  }

  async #deploy(): Promise<unknown> {
    const shop = this.#shop;
    if (this.#isTrue(0.5)) return await shop.up();
    await shop.push();
    return shop.state.follows.get('shop')?.value.head?.state === 'waiting' && (await shop.approve());
  }

  #raise(service: Database | 'migrate'): Promise<unknown> {
    this.#shop.file.versions[service] += 1;
    return this.#deploy();
  }

  #mountOther(): Promise<unknown> {
    this.#shop.file.places[this.#oneOf(databases)] = this.#newName();
    return this.#deploy();
  }

  /** Without a command, the job is a second database. */
  async #runJob(): Promise<void> {
    const shop = this.#shop;
    const [guid, params] = [this.#newName(), { guid: `shop_${this.#oneOf(['db', 'files'])}` }];
    const change = this.#isTrue(0.5) ? { action: { kind: 'run', args: ['dump'] } } : {};
    await shop.ask('desireTaskLike', { params, body: { guid, change } });
    await shop.settle();
    await shop.ask('cancelTask', { params: { guid } });
  }

  async #rehearse(): Promise<void> {
    const shop = this.#shop;
    await shop.rehearse(40_000);
    await shop.settle();
    await this.#maySave(0.5);
    if (shop.keptRehearsal !== undefined && this.#isTrue(0.6))
      await shop.promote(shop.keptRehearsal, this.#newName());
  }

  /** Afterwards the operator changes the file, asks for an empty volume, or forgets both. */
  async #rename(): Promise<unknown> {
    const [shop, service, name] = [this.#shop, this.#oneOf(withVolumes), this.#newName()];
    const text = this.#volumeOf(service);
    await shop.down();
    await shop.rename(text, `shop/${name}`);
    if (this.#isTrue(0.3)) await this.#type('deploy the old file', () => this.#deploy());
    if (this.#isTrue(0.5)) shop.file.places[service] = name;
    else {
      await shop.ask('createVolume', { params: volumeIdOf(text), body: { empty: true } });
      shop.writes.agreeToLeave(service);
    }
    return await this.#deploy();
  }

  async #useOldCopy(): Promise<void> {
    const [shop, service] = [this.#shop, this.#oneOf(withVolumes)];
    const text = this.#volumeOf(service);
    await shop.move(text);
    await shop.settle();
    await this.#maySave(0.5);
    const set = shop.volume(text)?.sets.findLast(({ kind }) => kind === 'aside');
    if (set === undefined) return;
    await shop.use(text, set.id);
    shop.writes.agreeToLeave(service);
  }

  async #removeOldCopies(): Promise<void> {
    const shop = this.#shop;
    for (const text of withVolumes.map((service) => this.#volumeOf(service)))
      for (const { id, at } of shop.volume(text)?.sets.filter(({ kind }) => kind === 'aside') ?? []) {
        shop.writes.agreeToDelete(id, at);
        await shop.ask('removeVolume', { params: volumeIdOf(text), query: { set: id } });
      }
  }

  async #restore(): Promise<void> {
    const shop = this.#shop;
    if (this.#backup === undefined) return;
    await shop.stage.cluster.restore(this.#backup);
    await shop.stage.until(() => shop.state.restored !== undefined, 5_000);
    await shop.stage.advance(4_000);
  }

  /** Repeats a rename that the store has forgotten, and chooses the data that the disks have used last. */
  async #chooseNewest(text: string): Promise<void> {
    const shop = this.#shop;
    const volumes = [...shop.state.volumes.all.values()];
    for (const { value: stored } of volumes) {
      const set = renamedSet(foundSets(shop.state, stored), stored);
      if (set === undefined) continue;
      await shop.down();
      await shop.rename(volumeText(set), set.labelled);
      await shop.settle();
    }
    const volume = shop.volume(text);
    const newest = latestSet(foundSets(shop.state, volumeIdOf(text)).filter(({ hasCounted }) => hasCounted));
    if (newest && (volume === undefined || volume.isNew === true || laterSet(shop.state, volume)))
      await shop.use(text, newest.id);
  }
}
