/** A simulated cluster that runs a small application with failover, and the screens that describe it. */

import type { ApplicationInput } from '../../../src/model/application.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import { incidentsOf } from '../../../src/server/incidents/incidents.ts';
import { findProblems } from '../../../src/server/status/problems.ts';
import { Shop } from './shop.ts';

type Lrp = Partial<ApplicationInput['services'][number]['lrp']>;

export const withVolume = (volume: string): Lrp => ({ mounts: [{ kind: 'volume', volume, path: '/data' }] });

export const blogSpec = (
  services: Record<string, Lrp>,
  more: Partial<ApplicationInput> = {},
): ApplicationInput => ({
  name: 'blog',
  failover: { maxLossMs: 300_000 },
  services: Object.entries(services).map(([name, lrp]) => ({
    name,
    lrp: {
      guid: `blog_${name}`,
      domain: 'blog',
      image: 'tunnel',
      networkMode: 'none',
      memoryMb: 32,
      diskMb: 10,
      ...lrp,
    },
    update: { steadyMs: 500, watchMs: 500 },
  })),
  ...more,
});

export async function blogScene() {
  const shop = await Shop.open(1, { hasFailover: true });
  await shop.down();
  for (const { value } of shop.state.volumes.all.values())
    await shop.ask('removeFailover', {
      params: { domain: value.domain, name: value.name },
    });

  const params = { name: 'blog' };
  const plan = (spec: ApplicationInput) => shop.ask('planApplication', { params, body: { spec } });
  const view = () => shop.ask('getApplication', { params });
  const status = () => shop.ask('status', {});

  return {
    shop,
    stage: shop.stage,
    plan,
    view,
    status,
    hostOf: (service: string) =>
      shop.host(shop.state.actual.get(`blog_${service}` as ProcessGuid)?.get(0)?.ordinary?.value.cellId),
    /** Leaves time for the first sync and checks. */
    async deploy(spec: ApplicationInput, waitMs = 60_000) {
      const { basis, failover } = await plan(spec);
      await shop.ask('applyApplication', { params, body: { spec, basis } });
      await shop.stage.advance(waitMs);
      return { planned: failover, current: (await view()).failover };
    },
    incidents() {
      const now = shop.api.clock.now();
      return incidentsOf(
        shop.state,
        findProblems(shop.api, shop.state, { servers: [], statuses: undefined, reason: '' }, now),
        now,
      );
    },
  };
}
