/** During a drain, the sole writer of a driver volume stops only after the next cell has its image. */
import { expect, test } from 'vitest';
import { routes } from '../../src/api/endpoints.ts';
import type { ApiContext } from '../../src/server/context.ts';
import { operations } from '../../src/server/http/operations.ts';
import { nfs } from '../kit/volumes/volume-play.ts';
import { call, Scenario } from './scenario.ts';

test('a drain reports why it is waiting, and continues once the image is available again', async () => {
  const scenario = await Scenario.open({ servers: 1, cells: 2, hasApplications: true });
  const api = scenario.leader.running?.api as ApiContext;
  const volume = {
    params: routes.createVolume.params.parse({ domain: 'default', name: 'share' }),
    body: routes.createVolume.body.parse({ driver: nfs }),
  };
  await scenario.asked(operations.createVolume(api, volume, call));
  await scenario.want(1, 'web', undefined, { mounts: [{ kind: 'volume', volume: 'share', path: '/data' }] });
  await scenario.until(() => scenario.running.length === 1, 30_000);
  const old = scenario.host(scenario.running[0]?.cellId);
  const { images } = scenario.cluster.world;
  const { web } = images;
  Object.assign(images, { web: images['missing'] });

  const params = { id: old.cellId };
  await scenario.asked(operations.drainCell(api, { params, body: routes.drainCell.body.parse({}) }, call));
  await scenario.advance(130_000);
  const view = operations.getDrain(api, { params }, call);
  await scenario.asked(view);
  expect([old.engine.running().length, (await view).rows[0]?.why]).toEqual([
    1,
    expect.stringContaining('cannot start it: pull access denied'),
  ]);

  Object.assign(images, { web });
  await scenario.until(() => scenario.running.length === 1, 90_000);
  expect(scenario.holding(old.cellId)).toBe(0);
});
