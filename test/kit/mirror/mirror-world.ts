/** The real handlers and leader loops on a virtual clock, with hosts whose responses about a mirror are scripted. */

import type {
  FollowerStatus,
  MirrorAsk,
  MirrorRequest,
  PrimaryProbe,
  PrimaryStatus,
  WalPosition,
} from '../../../src/api/mirror/protocol.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import type { MirroredDatabase, MirrorFollower } from '../../../src/model/volume-mirror.ts';
import { createExplainer } from '../../../src/scheduler/planner.ts';
import { failoverLoop } from '../../../src/server/failover/loop.ts';
import { volumeJobs } from '../../../src/server/volumes/jobs.ts';
import { moveKind } from '../../../src/server/volumes/move.ts';
import { encode } from '../../../src/store/core/codec.ts';
import { volumeKey } from '../../../src/store/core/keys.ts';
import { volumeOf } from '../../../src/store/core/volumes.ts';
import { ApplicationWorld } from '../applications/application-world.ts';
import { specOf, translated } from '../applications/compose-apps.ts';

export const sampleDatabase: MirroredDatabase = {
  systemId: '1',
  directory: '/var/lib/postgresql/data',
  subpath: '',
  superuser: 'owner',
  uid: 999,
  gid: 999,
  port: 5432,
  settings: [],
};

export const databaseSpec = (
  failover: string,
  { db = '', path = '/var/lib/postgresql/data', others = '' } = {},
) =>
  specOf(
    translated(`
x-skep: {failover: ${failover}}
services:
  db: {image: "db:1", restart: always, volumes: ["data:${path}"], ${db}}
  ${others}
volumes: {data: {}, more: {}}
`),
  );

export class MirrorWorld {
  readonly app: ApplicationWorld;
  readonly params = { domain: 'shop', name: 'data' };
  primary: PrimaryStatus = {
    state: 'running',
    database: sampleDatabase,
    certificate: 'pem',
    configHash: 'c',
  };
  follower: FollowerStatus = { phase: 'following', certificate: 'pem', configHash: 'c' };
  probe: PrimaryProbe = 'database';
  newestEpoch = 1;
  shutdown: WalPosition = { timeline: 1, lsn: 5 };
  readonly sealed: string[] = [];
  onSeal: () => unknown = () => undefined;

  private constructor(app: ApplicationWorld) {
    this.app = app;
    app.answerAboutMirror = (_host, ask) => this.#answer(ask);
  }

  /** A running database without failover. */
  static async begin(): Promise<MirrorWorld> {
    const world = new MirrorWorld(await ApplicationWorld.begin());
    const { app } = world;
    for (const host of ['a', 'b', 'c']) await world.setHost(host, true);
    await app.addServers();
    await app.up(databaseSpec('off'));
    await world.store({ ...world.volume, isNew: undefined });

    const context = { ...app.context, explainer: createExplainer() };
    for (const loop of [failoverLoop, volumeJobs({ move: moveKind })])
      void loop.run(context, app.server.life.signal);
    return world;
  }

  static async paired() {
    const world = await MirrorWorld.begin();
    await world.app.up(databaseSpec('15m'));
    await world.app.until(() => world.followers.length > 0);
    await world.pair();

    const [home, mirror] = [world.volume.home, world.followers[0]?.cellId] as [CellId, CellId];
    return {
      world,
      app: world.app,
      home,
      mirror,
      third: ['a', 'b', 'c'].find((one) => one !== home && one !== mirror) as CellId,
    };
  }

  get volume(): Volume {
    return volumeOf(this.app.state, this.params) as Volume;
  }

  get followers(): readonly MirrorFollower[] {
    return this.volume.mirror?.followers ?? [];
  }

  store(volume: Volume): Promise<void> {
    return this.app.server.put(volumeKey(volume), encode('volume', volume));
  }

  setHost(host: string, isUp: boolean): Promise<void> {
    return this.app.setCell(host, isUp, { volumeDisk: { folder: '/v', freeMb: 9_000, canSnapshot: false } });
  }

  /** Sends a request as the host of `volume`. Returns the error code, or an empty string. */
  request(request: MirrorRequest, volume = this.volume): Promise<string> {
    return this.app.server.ask(
      'changeMirror',
      { ...volume, request },
      this.app.server.contextOf(volume.home),
    );
  }

  async pair(): Promise<void> {
    await this.request({
      kind: 'pair',
      follower: this.followers.at(-1)?.id ?? '',
      term: this.volume.mirror?.term ?? 0,
    });
    await this.app.pass(6_000);
  }

  async problems(): Promise<string> {
    return JSON.stringify((await this.app.call('getVolume', { params: this.params })).problems);
  }

  async #answer(ask: MirrorAsk): Promise<unknown> {
    if (ask.action === 'seal') {
      this.sealed.push(ask.follower);
      await this.onSeal();
    }

    const id = this.volume.mirror?.pairedWith;
    const streams = id === undefined ? [] : [{ id, lagBytes: 0 }];
    const primary = this.primary.state === 'running' ? { streams, ...this.primary } : this.primary;
    const { follower, probe, newestEpoch: epoch, shutdown } = this;
    return { primary, follower, probe, epoch, shutdown, seal: { timeline: 1, lsn: 9 } }[ask.action];
  }
}
