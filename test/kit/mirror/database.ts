/** A mirrored PostgreSQL database on three hosts of a rig. */

import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { type VolumeId, volumeText } from '../../../src/model/volume-use.ts';
import { run } from '../e2e-cluster.ts';
import type { HostCluster } from '../host-cluster.ts';
import type { Rig } from '../rig.ts';
import { eventually } from '../wait.ts';
import { Ledger, ledgerPassword } from './ledger.ts';

export const postgresImage = 'skep-test/postgres:1';

export const databaseFile = (failover: string): string => `name: shop
x-skep: {failover: ${failover}}
services:
  db:
    image: ${postgresImage}
    restart: always
    environment: {POSTGRES_PASSWORD: ${ledgerPassword}}
    ports: ["5432:5432"]
    volumes: ["data:/var/lib/postgresql/data"]
volumes: {data: {}}
`;

/** Builds the image from Debian's packages unless it is cached, and returns its archive. */
export async function buildPostgresImage(
  dockerHost = process.env['DOCKER_HOST'],
  name = 'postgres',
): Promise<string> {
  const script = `${import.meta.dirname}/../../../scripts/debian-image.sh`;
  const env = { ...process.env, DOCKER_HOST: dockerHost };
  const { code, stdout, stderr } = await run('sh', [script, name], { env, deadlineMs: 600_000 });
  if (code !== 0) throw new Error(`could not build the PostgreSQL image: ${stderr}`);
  return stdout.trim();
}

export class MirroredShop {
  readonly rig: Rig;
  readonly cluster: HostCluster;
  readonly ledger: Ledger;
  readonly #volumeId: VolumeId;

  constructor(rig: Rig, cluster: HostCluster, volume = 'data') {
    this.#volumeId = { domain: 'shop', name: volume };
    this.rig = rig;
    this.cluster = cluster;
    this.ledger = new Ledger(rig, cluster.hosts);
  }

  async deploy(): Promise<void> {
    const { rig, cluster } = this;
    await rig.run(['load', await buildPostgresImage(`unix://${rig.rootOf('h1')}/run/docker.sock`)], 600_000);
    writeFileSync(`${rig.rootOf('h1')}/root/compose.yaml`, databaseFile('lossless'));

    await cluster.insist(['up', '--yes', '-f', '/root/compose.yaml']);
    await this.protected();

    // A power cut must not drop the installation, or the settings that the image's entrypoint wrote.
    for (const host of cluster.hosts) await rig.must(host, 'sync -f /var/lib/docker');
  }

  /** Fetches the volume from whichever server responds first. */
  volume(hosts = this.cluster.hosts, timeoutMs = 10_000): Promise<VolumeView> {
    const running = hosts.filter((host) => this.rig.rootOf(host) !== undefined);
    return Promise.any(
      running.map((host) =>
        this.cluster
          .api(host)
          .call('getVolume', { params: this.#volumeId }, { signal: AbortSignal.timeout(timeoutMs) }),
      ),
    );
  }

  waitFor(what: string, isMet: (volume: VolumeView) => boolean): Promise<VolumeView> {
    return eventually(what, async () => {
      await sleep(400);
      const volume = await this.volume();
      if (isMet(volume)) return volume;
      throw new Error(JSON.stringify(volume.problems));
    });
  }

  async protected(): Promise<{ primary: string; mirror: string; epoch: number }> {
    const {
      home = '',
      failsOverTo = '',
      epoch,
    } = await this.waitFor(
      'the database is protected',
      (volume) =>
        volume.failsOverTo !== undefined && volume.job === undefined && volume.mirror?.lagMb !== undefined,
    );
    return { primary: home, mirror: failsOverTo, epoch };
  }

  async removeOldCopies(): Promise<void> {
    await eventually('the old copies are removed', async () => {
      for (const { id } of (await this.volume()).sets.filter(({ kind }) => kind === 'aside'))
        await this.cluster.insist(['volume', 'rm', `${volumeText(this.#volumeId)}@${id}`, '--yes']);
    });
  }

  /** Throws if any table or index is corrupt. */
  async checkIntegrity(): Promise<void> {
    const check = 'pg_amcheck -U postgres --all --install-missing --heapallindexed';
    await this.cluster.insist(['exec', 'shop_db', '--', ...check.split(' ')]);
  }
}
