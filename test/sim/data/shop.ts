/**
 * A simulated cluster that runs `shop`, with operator commands. Each command consents only to what Skep has warned
 * about.
 */

import type { ApplicationPlan } from '../../../src/api/applications/application-shapes.ts';
import { type RouteOutput, routes } from '../../../src/api/endpoints.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import type { ApiContext } from '../../../src/server/context.ts';
import { operations } from '../../../src/server/http/operations.ts';
import { isApplying } from '../../../src/server/records/applications.ts';
import type { ClusterState } from '../../../src/store/core/state.ts';
import { volumeOf } from '../../../src/store/core/volumes.ts';
import { FakeGit } from '../../kit/applications/fake-git.ts';
import { fakePointDirectories } from '../../kit/volumes/fake-point-directories.ts';
import { type SimHost } from '../host.ts';
import { SimImageVolumes } from '../image-volumes.ts';
import { Stage } from '../stage.ts';
import { saveStore } from '../store-backups.ts';
import { firstFile, shopImages, specOf } from './shop-file.ts';
import { maxLossMs, WriteChecker } from './write-checker.ts';

type Operation = keyof typeof routes;
type Part = 'params' | 'query' | 'body';

const params = { name: 'shop' };

export class Shop {
  readonly stage: Stage;
  readonly writes: WriteChecker;
  readonly file = firstFile();
  readonly #git = new FakeGit();

  constructor(seed: number, hasFailover: boolean) {
    const cluster = {
      servers: hasFailover ? 3 : 1,
      cells: hasFailover ? 3 : 2,
      alike: true,
      hasApplications: true,
      duplicates: 0,
      lostAnswers: 0,
    };
    this.stage = new Stage({ ...cluster, rng: seededRng(seed), git: this.#git });
    this.writes = new WriteChecker(this.stage.cluster, () =>
      [...this.state.volumes.all.values()].flatMap(({ value }) => value.sets),
    );
  }

  /** A running cluster without an application. */
  static async start(
    seed = 1,
    { hasCache = false, hasFailover = false, hasPoints = false } = {},
  ): Promise<Shop> {
    const shop = new Shop(seed, hasFailover);
    const { cluster } = shop.stage;
    Object.assign(cluster.world.images, shopImages());
    if (hasCache) shop.file.cache = 1;
    if (hasFailover) shop.file.failover = { maxLossMs };
    for (const host of hasCache ? cluster.hosts : []) host.imageVolumes = new SimImageVolumes(host.engine);
    for (const { disk } of hasPoints ? cluster.hosts : []) {
      if (disk === undefined) throw new Error('restore points need hosts with disks');
      disk.points = fakePointDirectories(disk.folders);
      disk.folders.state.canSnapshot = true;
    }
    cluster.calm();
    cluster.start();
    await shop.stage.advance(3_000);
    return shop;
  }

  static async open(...options: Parameters<typeof Shop.start>): Promise<Shop> {
    const shop = await Shop.start(...options);
    await shop.setSecret();
    await shop.up();
    await shop.settle();
    return shop;
  }

  get api(): ApiContext {
    return this.stage.cluster.servers.find(({ running }) => running)?.running?.api as ApiContext;
  }

  get state(): ClusterState {
    return this.api.replica.state;
  }

  volume(text: string): Volume | undefined {
    return volumeOf(this.state, volumeIdOf(text));
  }

  instance(service: string) {
    return this.state.actual.get(`shop_${service}` as ProcessGuid)?.get(0)?.ordinary?.value;
  }

  host(name: string | undefined): SimHost {
    return this.stage.cluster.hosts.find((host) => host.name === name) as SimHost;
  }

  async problemsOf(volume: string): Promise<string[]> {
    const { problems } = await this.ask('getVolume', { params: volumeIdOf(volume) });
    return problems.map(({ text }) => text);
  }

  async untilProtected(volume: string): Promise<void> {
    await this.stage.until(() => this.volume(volume)?.failover?.isReady === true, 240_000);
  }

  /** Calls the real handler, and lets time pass until it has answered. */
  async ask<N extends Operation>(name: N, asked: Partial<Record<Part, object>>): Promise<RouteOutput<N>> {
    const schemas = routes[name] as Partial<Record<Part, { parse(value: unknown): unknown }>>;
    const parts = (['params', 'query', 'body'] as const).map((part) => [
      part,
      schemas[part]?.parse(asked[part] ?? {}),
    ]);
    const call = { actor: 'operator', signal: new AbortController().signal };
    this.stage.log.add(
      'client',
      `${name} ${JSON.stringify([asked.params, asked.query, asked.body]).slice(0, 140)}`,
    );
    const answer: Promise<unknown> = operations[name](this.api, Object.fromEntries(parts) as never, call);
    let hasEnded = false;
    void Promise.allSettled([answer]).then(() => (hasEnded = true));
    await this.stage.until(() => hasEnded, 120_000);
    return (await answer) as RouteOutput<N>;
  }

  /** Waits until nothing is in progress, or for a minute. */
  async settle(): Promise<void> {
    for (let round = 0; round === 0 || (round < 30 && this.#isBusy()); round++)
      await this.stage.advance(2_000);
    this.writes.checkDisks();
    await this.stage.advance(0);
  }

  #isBusy(): boolean {
    const { applications, rollouts, volumes, rehearsals, cells } = this.state;
    return (
      cells.size < this.stage.cluster.hosts.filter(({ agent }) => agent !== undefined).length ||
      [...applications.values()].some(({ value }) => isApplying(value)) ||
      [...rollouts.values()].some(
        ({ value }) => value.ended === undefined && value.change?.pause === undefined,
      ) ||
      [...volumes.all.values()].some(({ value }) => value.job !== undefined) ||
      [...rehearsals.values()].some(({ value }) => value.phase !== 'kept' && value.phase !== 'over')
    );
  }

  plan(): Promise<ApplicationPlan> {
    return this.ask('planApplication', { params, body: { spec: specOf(this.file) } });
  }

  /** Deploys the application, like `skep up -d`. */
  async up(): Promise<ApplicationPlan> {
    const plan = await this.plan();
    this.#agreeTo(plan);
    await this.ask('applyApplication', { params, body: { spec: specOf(this.file), basis: plan.basis } });
    return plan;
  }

  #agreeTo({ services }: ApplicationPlan): void {
    for (const { name, leavesData = [], deletes, mayRepeat, action } of services) {
      if (leavesData.length + deletes.length > 0) this.writes.agreeToLeave(name);
      if (mayRepeat === true || (name === 'migrate' && action === 'repeat')) this.writes.agreeToRepeat();
    }
  }

  /** As with Compose, the next `up` reruns every service. After a restore, its plan must warn about that. */
  async down(): Promise<void> {
    await this.ask('removeApplication', { params });
    // The command asks for confirmation before it discards the data in a `VOLUME`.
    this.writes.agreeToLeave('cache');
    await this.settle();
    if (this.state.restored === undefined) this.writes.agreeToRepeat();
  }

  /** Commits the file, and enables or resumes Git deployments. */
  async push(): Promise<void> {
    this.#git.push(specOf(this.file));
    if (!this.state.follows.has('shop')) {
      await this.ask('changeGrants', {
        params,
        body: { add: { images: ['*'], secrets: ['*'], hostFolders: ['/srv'] } },
      });
      await this.ask('setFollow', { params, body: { url: 'https://git.test/shop', everyMs: 3_600_000 } });
    }
    await this.ask('steerFollow', { params, body: { order: 'resume' } });
    await this.settle();
  }

  async approve(): Promise<void> {
    const { commit, plan } = await this.ask('planFollow', { params });
    this.#agreeTo(plan);
    await this.ask('approveFollow', { params, body: { commit, basis: plan.basis } });
  }

  async setSecret(): Promise<void> {
    const body = { base64: btoa(`${this.stage.now}`), update: true };
    await this.ask('setSecret', { params: { name: 'shop_password' }, query: { kind: 'secret' }, body });
  }

  async restart(service: string): Promise<void> {
    await this.ask('restart', { body: { lrps: [{ guid: `shop_${service}` }], timeoutMs: 50_000 } });
    if (service === 'migrate') this.writes.agreeToRepeat();
  }

  async rehearse(keepMs?: number): Promise<void> {
    const spec = specOf(this.file);
    // A rehearsal cannot copy a bind mount.
    const services = spec.services.filter(({ name }) => name !== 'files');
    await this.ask('startRehearsal', { params, body: { spec: { ...spec, services }, keepMs } });
  }

  /** The name of a rehearsal whose copy is kept. */
  get keptRehearsal(): string | undefined {
    return [...this.state.rehearsals.values()].find(({ value }) => value.phase === 'kept')?.value.name;
  }

  /** Gives `db` the volume of a rehearsal under a new name. */
  async promote(rehearsal: string, name: string): Promise<void> {
    await this.ask('removeLrp', { params: { guid: `${rehearsal}_db` } });
    await this.settle();
    await this.rename(`${rehearsal}/${this.file.places.db}`, `shop/${name}`);
    this.file.places.db = name;
    await this.up();
  }

  async rename(from: string, to: string): Promise<void> {
    await this.ask('renameVolume', { params: volumeIdOf(from), body: volumeIdOf(to) });
  }

  async move(text: string, alone = false): Promise<void> {
    const cell = this.volume(text)?.home === 'c1' ? 'c2' : 'c1';
    await this.ask('moveVolume', { params: volumeIdOf(text), body: { cell, alone } });
  }

  async use(text: string, set: string | undefined): Promise<void> {
    await this.ask('useVolumeSet', { params: volumeIdOf(text), body: { set } });
  }

  /** Cuts a host off from all others. Returns the function that reconnects it. */
  isolate({ name }: SimHost): () => void {
    const { network, servers, hosts } = this.stage.cluster;
    const paths = [...servers, ...hosts].flatMap((peer) => [
      network.path(name, peer.name),
      network.path(peer.name, name),
    ]);
    for (const path of paths) network.cut(path);
    return () => {
      for (const path of paths) network.heal(path);
    };
  }

  save(): Promise<Uint8Array> {
    this.stage.log.add('client', 'backup save');
    return saveStore(this.stage.cluster.store, this.stage.now);
  }

  async restore(backup: Uint8Array): Promise<void> {
    await this.stage.cluster.restore(backup);
    await this.stage.advance(4_000);
    await this.settle();
  }
}
