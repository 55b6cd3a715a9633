import { expect, test } from 'vitest';
import { look, lrp, running, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import type { CellId } from '../../model/ids.ts';
import { updatesBeforeDrain, updatesBeforePause } from './at-risk.ts';

const networks = [{ name: 'shared' }];
const pausedFor = (code: string) => ({ pause: { at: 1, problem: { code, text: '' } } });

test.each([
  ['the same application', 'shop_web', {}, {}, [1, 1]],
  ['another application', 'blog_web', {}, {}, [0, 0]],
  ['a service that may connect to it', 'blog_web', { service: { mayReach: ['shop'] } }, {}, [1, 1]],
  ['a service on its network', 'blog_web', { networks }, {}, [1, 1]],
  ['a canary', 'shop_web', {}, pausedFor('canary'), [0, 1]],
  ['a service that has failed already', 'shop_web', {}, pausedFor('crashed'), [0, 0]],
])('whether a drain and a pause wait for the update of %s', (_name, guid, fields, change, counts) => {
  const { state } = look([
    lrp('shop_db', [running], { networks }),
    lrp(guid, [{ ...running, cellId: 'b' }], fields),
    update(guid, change),
  ]);
  const waits = [updatesBeforeDrain(state, 'a' as CellId), updatesBeforePause(state, [{ guid: 'shop_db' }])];
  expect(waits.map(({ length }) => length)).toEqual(counts);
});
