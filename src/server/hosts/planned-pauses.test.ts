import { expect, test } from 'vitest';
import {
  crashedOn,
  event,
  look,
  lostHosts,
  lrp,
  refused,
  route,
  running,
} from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { buildDrained, builtAt, type ClusterRecords } from '../../../test/kit/builders.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import { RouteErrors } from '../status/route-errors.ts';

const minute = 60_000;
const db = (instance: object, home: string, volume = {}): ClusterRecords[] => [
  lrp('shop_db', [instance], { mounts: [mountOf('data')] }),
  { raw: volumeTexts(buildVolume('shop/data', home, volume)) },
];
const reboot = [
  ...db(refused({ code: 'volume-home', cellId: 'b' as CellId }), 'b'),
  lostHosts(['b']),
  {
    specs: [
      buildDrained('b', {
        doneAt: builtAt,
        upkeep: { kind: 'reboot', isStopping: true, orderedAt: builtAt },
      }),
    ],
  },
  event({ type: 'cell.rebooting', subject: 'b', at: builtAt }),
];
const afterReboot = [
  ...db(running, 'a'),
  event({ type: 'cell.rebooting', subject: 'a', at: builtAt - minute }),
  event({ type: 'cell.undrained', subject: 'a', at: builtAt }),
];
const move = db(refused({ code: 'volume-held' }), 'a', { hold: { text: 'it moves', since: builtAt } });
const afterMove = db(running, 'a', { ended: { move: { id: 'j', at: builtAt, outcome: 'done', text: '' } } });
const keys = (parts: ClusterRecords[], minutes: number) =>
  look(parts, { afterMs: minutes * minute }).incidents.map(({ key }) => key);

test.each([
  ['during a reboot', reboot, 15],
  ['after a reboot', afterReboot, 2],
  ['during a move', move, 15],
  ['after a move', afterMove, 2],
])('%s, alerts only for other applications until the grace period ends', (_name, pause, minutes) => {
  const parts = [...pause, lrp('shop_worker', [crashedOn('a')]), lrp('blog_web', [crashedOn('a')])];
  expect(keys(parts, minutes - 1)).toEqual(['lrp.unhealthy blog_web']);
  expect(keys(parts, minutes)).toContain('lrp.unhealthy shop_worker');
});

test('never alerts on a crash loop that ends with the pause', () => {
  const worker = lrp('shop_worker', [{ ...crashedOn('a'), ...running, since: builtAt + 2 * minute }]);
  expect(keys([worker], 2.5)).toEqual(['lrp.unhealthy shop_worker']);
  expect(keys([...afterReboot, worker], 2.5)).toEqual([]);
});

test('counts route errors only after the pause', () => {
  const { state } = look([...afterReboot, lrp('shop_web', [running]), route('shop.test', 'shop_web')]);
  const errors = new RouteErrors();
  const rows = [{ route: 'shop.test', guid: 'shop_web', rate: 5, errorRate: 5 }];
  const failFrom = (from: number) => {
    for (let at = from; at < from + minute; at += 2_000) errors.count(state, () => [{ rows } as never], at);
    return errors.problems(state, from + minute).length;
  };
  expect([failFrom(builtAt), failFrom(builtAt + 2 * minute)]).toEqual([0, 1]);
});
