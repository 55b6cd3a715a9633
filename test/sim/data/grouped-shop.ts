/** A shop with failover whose two services' volumes form a recovery group. */

import { expect } from 'vitest';
import type { ApplicationInput } from '../../../src/model/application.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { failoverGroupOf } from '../../../src/store/core/recovery-groups.ts';
import { login, passphrase, target } from '../../kit/volumes/backup-world.ts';
import { Shop } from './shop.ts';

export const [data, side] = ['shop/data', 'shop/side'] as const;

export const recordOf = (shop: Shop, text: string): Volume => shop.volume(text) ?? expect.unreachable();

export const groupOf = (shop: Shop, text: string = data): string[] =>
  failoverGroupOf(shop.state, recordOf(shop, text))
    .filter((other) => standbyCopyOf(other)?.at === standbyCopyOf(recordOf(shop, text))?.at)
    .map(({ name }) => name)
    .sort();

export function filesOf(shop: Shop, text: string = data): Map<string, string> {
  const { home, data: id } = recordOf(shop, text);
  return shop.host(home).disk?.folders.sets.get(id)?.files ?? expect.unreachable();
}

export async function untilGrouped(shop: Shop, text: string = data, size = 2): Promise<void> {
  const isIdle = ({ job, failover }: Volume) => job === undefined && failover?.isReady === true;
  await shop.stage.until(() => groupOf(shop, text).length === size && isIdle(recordOf(shop, text)), 300_000);
}

export async function openGroupedShop(): Promise<Shop> {
  const shop = await Shop.open(1, { hasFailover: true });
  await untilGrouped(shop);
  return shop;
}

/** An application whose services start one after the other, each with a volume of its own name. */
export function blogOf(services: Record<string, object>): ApplicationInput {
  const names = Object.keys(services);
  return {
    name: 'blog',
    failover: { maxLossMs: 180_000 },
    services: names.map((name, index) => ({
      name,
      lrp: {
        guid: `blog_${name}`,
        domain: 'blog',
        image: 'tunnel',
        networkMode: 'none',
        memoryMb: 256,
        diskMb: 10,
        stopGraceMs: 0,
        mounts: [{ kind: 'volume', volume: name, path: '/data' }],
        ...services[name],
      },
      update: { steadyMs: 500, watchMs: 500, stopFirst: true, noOverlap: true },
      dependsOn: names.slice(0, index).map((service) => ({ service, condition: 'healthy' })),
    })),
  };
}

export async function deploy(shop: Shop, spec: ApplicationInput) {
  const params = { name: spec.name };
  const plan = await shop.ask('planApplication', { params, body: { spec } });
  await shop.ask('applyApplication', { params, body: { spec, basis: plan.basis } });
  await shop.settle();
  return plan;
}

export async function backUpCluster(shop: Shop, settings: object = {}, maxMs = 120_000): Promise<Uint8Array> {
  await shop.ask('setClusterBackup', {
    body: { target, ...login, passphrase, schedule: 'never', ...settings },
  });
  await shop.settle();
  const store = await shop.save();
  for (const { running } of shop.stage.cluster.servers)
    Object.assign(running?.api.backups ?? {}, {
      async *stream() {
        yield store;
      },
    });

  const { runId } = await shop.ask('startClusterBackup', {});
  await shop.stage.until(() => shop.state.clusterBackup?.value.ended?.id === runId, maxMs);
  return store;
}
