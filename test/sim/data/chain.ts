/** A variant of `shop` whose service `app` depends on a slowly starting `db`. Each has a volume. */
import { expect } from 'vitest';
import type { ApplicationInput } from '../../../src/model/application.ts';
import type { FakeContainer } from '../../kit/cells/fake-container.ts';
import { Shop } from './shop.ts';
import { service } from './shop-file.ts';
import { maxLossMs } from './write-checker.ts';

export const chainVolumes = ['shop/data', 'shop/uploads'] as const;
const dbStartMs = 6_000;

export const mountOf = (volume: string, more = {}) => ({ kind: 'volume', volume, path: '/data', ...more });

export async function openChain(
  more: ApplicationInput['services'] = [],
  failover: ApplicationInput['failover'] = { maxLossMs },
) {
  const shop = await Shop.start(1, { hasFailover: true });
  const { cluster } = shop.stage;
  const { images, clock } = cluster.world;
  images['db:1'] = {
    ...images['db:1'],
    execs: (_args, sinceMs) => ({ code: sinceMs > dbStartMs ? 0 : 1, output: '' }),
  };

  const services: ApplicationInput['services'] = [
    service('db', {
      image: 'db:1',
      mounts: [mountOf('data')],
      healthcheck: { test: ['CMD', 'ready'], intervalMs: 1_000, retries: 30 },
    }),
    {
      ...service('app', { image: 'db:2', mounts: [mountOf('uploads')] }),
      dependsOn: [{ service: 'db', condition: 'healthy' }],
    },
    ...more,
  ];
  const deploy = async (): Promise<void> => {
    const [params, spec] = [{ name: 'shop' }, { name: 'shop', failover, services }];
    const { basis } = await shop.ask('planApplication', { params, body: { spec } });
    await shop.ask('applyApplication', { params, body: { spec, basis } });
    await shop.settle();
  };
  await deploy();

  const seen = new Set<FakeContainer>();
  const watch = (): void => {
    for (const { engine } of cluster.hosts) for (const container of engine.running()) seen.add(container);
    clock.after(250, watch);
  };
  watch();
  const startsOf = (name: string, since: number) =>
    [...seen].flatMap(({ spec, startedAt = 0 }) =>
      spec.identity.guid === `shop_${name}` && startedAt > since ? startedAt : [],
    );

  return {
    shop,
    services,
    deploy,
    startsOf,
    homes: () => chainVolumes.map((name) => shop.volume(name)?.home),

    /** Puts the volumes on these hosts, and waits until they are protected. */
    async place(...hosts: [string, string]): Promise<void> {
      for (const [index, name] of ['data', 'uploads'].entries()) {
        const cell = hosts[index];
        if (shop.volume(`shop/${name}`)?.home !== cell)
          await shop.ask('moveVolume', { params: { domain: 'shop', name }, body: { cell, alone: true } });
        await shop.settle();
      }
      await shop.stage.advance(45_000);
      for (const name of failover ? chainVolumes : []) await shop.untilProtected(name);
    },

    /** Each service has started once since then, and `app` only after `db` was healthy. */
    async expectOrderedRestart(since: number): Promise<void> {
      await shop.stage.until(() => ['db', 'app'].every((name) => startsOf(name, since).length > 0), 300_000);
      await shop.settle();

      const [db, app] = [startsOf('db', since), startsOf('app', since)];
      expect([db.length, app.length]).toEqual([1, 1]);
      expect(app[0]).toBeGreaterThan((db[0] ?? 0) + dbStartMs);
    },
  };
}
