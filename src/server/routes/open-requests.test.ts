import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { edgeSettingsSchema, routeSchema } from '../../model/route.ts';
import { edgeSettingsKey, presenceKey, routeKey, settingsKey } from '../../store/core/keys.ts';
import { requestsForCell } from './open-requests.ts';

/** Two edge hosts and a route to `web`. `ages` holds the age of each responding host's oldest request. */
function fixture() {
  const clock = virtualClock();
  const replica = stateReplica({
    cells: ['a', 'b'].map((id) => buildCell(id, { knows: ['services'] })),
    desired: ['web', 'api'].map((guid) => buildDesired({ guid, domain: 'shop' })),
  });
  const route = { v: 1, host: 'x.test', targets: [{ guid: 'web', port: 80 }], at: 0, by: '' };
  replica.write({
    [edgeSettingsKey]: edgeSettingsSchema.parse({ v: 1, hosts: ['a', 'b'] }),
    [routeKey('x.test')]: routeSchema.parse(route),
  });
  const ages: Record<string, number | undefined> = { a: 0, b: 0 };
  const asked: string[] = [];
  const dispatcher = {
    async openStream(cellId: CellId) {
      asked.push(cellId);
      const ageMs = ages[cellId];
      if (ageMs === undefined) throw new SkepError('InvalidRequest', 'it does not know this request');
      const { left, right } = socketPair();
      const text = JSON.stringify({ open: [{ guid: 'web', ageMs, count: 3 }] });
      void right.send(packFrame('stdout', new TextEncoder().encode(text)));
      return left;
    },
  };
  const ask = (guid: string) =>
    requestsForCell({ replica, clock, dispatcher }, { guid: guid as ProcessGuid, stoppingForMs: 10_000 });
  const isOpen = async (guid = 'web') => {
    await clock.advance(1_000);
    return (await ask(guid)).isOpen;
  };
  return { replica, ages, asked, ask, isOpen };
}

test('waits only for requests that started before the stop, on any edge host', async () => {
  const { ages, isOpen } = fixture();
  ages['a'] = 7_000;
  expect(await isOpen()).toBe(false);
  ages['b'] = 9_000;
  expect(await isOpen()).toBe(true);
});

test('assumes an unresponsive edge host has open requests until it is marked as lost', async () => {
  const { replica, ages, ask, isOpen } = fixture();
  ages['b'] = undefined;
  expect(await ask('web')).toEqual({ isOpen: true, waitMs: 60_000 });
  replica.write({ [presenceKey('b' as CellId)]: undefined });
  expect(await isOpen()).toBe(false);
});

test('a downstream service also waits, but only within an application and if another instance is ready', async () => {
  const { replica, ages, asked, isOpen } = fixture();
  ages['a'] = 20_000;
  const applications = replica.state.applications as Map<string, unknown>;
  applications.set('shop', {});
  expect(await isOpen('api')).toBe(false);
  expect(asked).toEqual([]);
  replica.put({ actual: [buildActual({ guid: 'api', state: 'RUNNING', cellId: 'a', routable: true })] });
  expect(await isOpen('api')).toBe(true);
  applications.clear();
  expect(await isOpen('api')).toBe(false);
});

test('instances stopping together share one query, and requestWaitSeconds limits their wait', async () => {
  const { replica, ages, asked, ask } = fixture();
  ages['a'] = 20_000;
  const open = { isOpen: true, waitMs: 60_000, count: 3 };
  expect(await Promise.all([ask('web'), ask('web')])).toEqual([open, open]);
  expect(asked).toEqual(['a', 'b']);
  replica.write({ [settingsKey]: { ...defaultBrainSettings, requestWaitSeconds: 10 } });
  expect(await ask('web')).toEqual({ isOpen: false, waitMs: 10_000 });
});

test('a forward auth service waits for in-flight checks', async () => {
  const { replica, ages, isOpen } = fixture();
  ages['a'] = 20_000;
  const targets = [{ guid: 'api', port: 80 }];
  const route = { v: 1, host: 'x.test', targets, forwardAuth: { guid: 'web', port: 80 }, at: 0, by: '' };
  replica.write({ [routeKey('x.test')]: routeSchema.parse(route) });
  expect(await isOpen('web')).toBe(true);
});
