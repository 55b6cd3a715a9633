/** Deploys Compose files on three simulated hosts that allow everything. Images and PostgreSQL are scripted. */

import { whyUnsupportedVersion } from '../../../src/agent/mirror/postgres/core/qualify.ts';
import { packFrame } from '../../../src/api/cells/stream-frames.ts';
import type { MirrorAsk, PrimaryStatus } from '../../../src/api/mirror/protocol.ts';
import type { ApplicationSpec } from '../../../src/model/application.ts';
import { isWithin } from '../../../src/model/host-mounts.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { wrongCommandText } from '../../../src/model/volume-mirror.ts';
import { volumesOf } from '../../../src/model/volume-use.ts';
import { mirrorAfterRequest } from '../../../src/rules/mirror.ts';
import { changeVolumes } from '../../../src/server/volumes/change.ts';
import { failoverTarget } from '../../../src/store/core/failover.ts';
import { lrpsMounting, volumesIn } from '../../../src/store/core/volumes.ts';
import { sampleDatabase } from '../../kit/mirror/mirror-world.ts';
import { socketPair } from '../../kit/socket-pair.ts';
import { fakeHostPaths } from '../../kit/volumes/fake-volume-directories.ts';
import { Shop } from './shop.ts';

const isPostgres = (image: string): boolean =>
  /(postgres(ql)?|pgvector|postgis|timescaledb)(:|$)/.test(image);
const majorOf = (image: string): number => Number((/pg(\d+)/.exec(image) ?? /:(\d+)/.exec(image))?.[1] ?? 18);

/** The `VOLUME` paths of the common database images. */
function declaredVolumes(image: string): string[] {
  if (isPostgres(image)) return [majorOf(image) < 18 ? '/var/lib/postgresql/data' : '/var/lib/postgresql'];
  if (/(^|library\/)(mysql|mariadb)(:|$)/.test(image)) return ['/var/lib/mysql'];
  if (/(^|library\/)mongo(:|$)/.test(image)) return ['/data/db', '/data/configdb'];
  return /(^|library\/)redis(:|$)/.test(image) ? ['/data'] : [];
}

function whyUnsupported(image: string): string | undefined {
  if (!isPostgres(image)) return wrongCommandText;
  if (/timescale|zulip/.test(image)) return 'it uses extensions that are not known to replicate';
  return whyUnsupportedVersion({ major: majorOf(image), isSuperuser: true, isReplica: false });
}

export class ComposeCluster {
  readonly shop: Shop;
  /** Disqualifies every database. */
  unsupported: string | undefined;

  private constructor(shop: Shop) {
    this.shop = shop;
  }

  /** @param missing the host paths that do not exist, as `HOST:PATH` */
  static async start(missing: ReadonlySet<string> = new Set()): Promise<ComposeCluster> {
    const shop = new Shop(1, true);
    const scene = new ComposeCluster(shop);
    const { cluster } = shop.stage;
    for (const host of cluster.hosts) {
      Object.assign(host.capacity, { memoryMb: 64_000, diskMb: 500_000 });
      const paths = fakeHostPaths({ writable: ['/'], allowDockerSocket: true });
      host.adjust = (options) => ({
        ...options,
        config: { ...options.config, allowPrivileged: true },
        hostPaths: {
          ...paths,
          resolve: async (path) => ({ path, inode: missing.has(`${host.name}:${path}`) ? undefined : path }),
          isEmptyFolder: async (path) => host.name !== 'c2' || !path.endsWith('used'),
        },
      });
    }

    cluster.calm();
    cluster.start();
    scene.scriptPostgres();
    await shop.stage.advance(3_000);
    return scene;
  }

  get volumes(): Volume[] {
    return volumesIn(this.shop.state, 'shop');
  }

  get unprotected(): Volume[] {
    const { state } = this.shop;
    return this.volumes.filter((one) => lrpsMounting(state, [one]).length > 0 && !failoverTarget(state, one));
  }

  plan(spec: ApplicationSpec) {
    const { images } = this.shop.stage.cluster.world;
    for (const { image } of spec.services.flatMap(({ lrp }) => [lrp, ...(lrp.sidecars ?? [])]))
      images[image] ??= {
        volumes: declaredVolumes(image),
        answers: () => 200,
        execs: () => ({ code: 0, output: '' }),
      };
    return this.shop.ask('planApplication', { params: { name: 'shop' }, body: { spec } });
  }

  async up(spec: ApplicationSpec): Promise<void> {
    const { shop } = this;
    const { basis } = await this.plan(spec);
    await shop.ask('applyApplication', { params: { name: 'shop' }, body: { spec, basis } });
    await shop.stage.until(
      () => shop.state.applications.get('shop')?.value.apply.endedAt !== undefined,
      900_000,
    );
  }

  async untilProtected(): Promise<void> {
    for (let round = 0; round < 60 && this.unprotected.length > 0; round++)
      await this.shop.stage.advance(5_000);
  }

  /** Responds to the servers' questions about mirrors in place of the hosts. Call it again after a server restarts. */
  scriptPostgres(): void {
    for (const { dispatcher } of this.shop.stage.cluster.servers.flatMap(
      ({ running }) => running?.api ?? [],
    )) {
      const open = dispatcher.openStream.bind(dispatcher);
      dispatcher.openStream = async (host, request, options) => {
        if (request.kind !== 'volume' || request.ask.action !== 'mirror' || !this.shop.host(host).agent)
          return await open(host, request, options);

        const { left, right } = socketPair();
        await right.send(
          packFrame('stdout', Buffer.from(JSON.stringify(await this.#respond(request.ask.mirror)))),
        );
        return left;
      };
    }
  }

  async #respond(ask: MirrorAsk): Promise<unknown> {
    const volume = this.volumes.find(({ id }) => id === ask.volumeId) as Volume;
    if (ask.action === 'primary') return { ...this.#statusOf(volume), hasRetiredHistory: true };
    if (ask.action !== 'follower')
      return { probe: 'nothing', epoch: 0, seal: null, shutdown: null }[ask.action];

    // A follower is in sync as soon as the leader asks about it.
    const request = { kind: 'pair', follower: ask.follower, term: volume.mirror?.term ?? 0 } as const;
    const call = { actor: 'primary', signal: new AbortController().signal };
    if (volume.mirror?.pairedWith !== ask.follower)
      await changeVolumes(this.shop.api, call, [volume], {
        change: (stored) => ({
          ...stored,
          mirror:
            stored.mirror &&
            (mirrorAfterRequest(stored.mirror, request, this.shop.stage.now) ?? stored.mirror),
        }),
      });
    return { phase: 'following' };
  }

  #statusOf(volume: Volume): PrimaryStatus {
    const server = lrpsMounting(this.shop.state, [volume]).find((lrp) => {
      const usual = lrp.image.includes('gitlab-ce')
        ? '/var/opt/gitlab'
        : isPostgres(lrp.image) && declaredVolumes(lrp.image)[0];
      const directory = usual && (lrp.env.find(({ name }) => name === 'PGDATA')?.value ?? usual);
      return (
        directory &&
        volumesOf(lrp, { index: 0 }).some(
          ({ name, mount }) => name === volume.name && isWithin(directory, mount.path),
        )
      );
    });
    if (server === undefined) return { state: 'absent' };

    const reason = this.unsupported ?? whyUnsupported(server.image);
    const streams = (volume.mirror?.followers ?? []).map(({ id }) => ({ id, lagBytes: 0 }));
    return reason
      ? { state: 'unsupported', reason }
      : { state: 'running', database: sampleDatabase, streams };
  }
}
