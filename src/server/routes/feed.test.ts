/** One cell and two servers, each with its own copy of the state. */
import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { type EdgeLinks, followEdge } from '../../agent/cell-edge.ts';
import { type EdgeGap, type EdgeMessage, edgeGapsMax } from '../../api/routes/edge-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { edgeSettingsSchema, routeSchema } from '../../model/route.ts';
import { routeCertificateSchema } from '../../model/route-certificate.ts';
import { edgeSettingsKey, presenceKey, routeCertificateKey, routeKey } from '../../store/core/keys.ts';
import { EdgeFeed, reportsSince } from './feed.ts';

const cellId = 'a' as CellId;
const chosen = (host: string) => ({ [edgeSettingsKey]: edgeSettingsSchema.parse({ v: 1, hosts: [host] }) });
const to = (guid: string) => ({
  [routeKey('x.test/api')]: routeSchema.parse({
    v: 1,
    host: 'x.test',
    path: '/api',
    targets: [{ guid, port: 80 }],
    at: 0,
    by: '',
  }),
});

async function start(edgeHost: string) {
  const clock = virtualClock();
  const serve = () => {
    const replica = stateReplica({
      cells: [buildCell(cellId, { knows: ['services'], serving: { can: true, is: true } })],
    });
    replica.write({ ...chosen(edgeHost), ...to('blue') });
    const feed = new EdgeFeed({ replica, clock });
    replica.subscribe((touched, state) => feed.hear(touched, state));
    return { replica, feed, send: async (message: EdgeMessage) => links.onEdge?.(message) };
  };
  const [one, two] = [serve(), serve()];
  const cell = {
    taken: [] as unknown[],
    reports: 0,
    isBroken: false,
    /** While it is defined, the proxy loads no list until the test calls one of these. */
    loading: undefined as (() => void)[] | undefined,
    gaps: [] as EdgeGap[],
    stop: new AbortController(),
  };
  const links: EdgeLinks = {
    onEdge: undefined,
    tellTraffic(message) {
      cell.reports += 1;
      for (const { feed, send } of [one, two]) feed.take(cellId, message, send);
    },
  };
  followEdge(links, {
    clock,
    signal: cell.stop.signal,
    edge: {
      take({ routes }, onTried) {
        cell.taken.push(routes[0]?.targets[0]?.guid);
        if (cell.loading === undefined) onTried();
        else cell.loading.push(onTried);
      },
      traffic: () => (cell.isBroken ? new Promise(() => undefined) : Promise.resolve([])),
      gaps: () => cell.gaps,
      requests: async () => ({ open: [] }),
      onWaiting: () => undefined,
      onCounted: () => undefined,
    },
  });
  await clock.advance(100);
  return { clock, one, two, cell };
}

test('a cell that only claims to be a server gets no routes and stops reporting', async () => {
  const { clock, cell, one } = await start('b');
  const { reports } = cell;
  one.replica.write({ [edgeSettingsKey]: undefined });
  await clock.advance(60_000);
  expect(cell).toMatchObject({ taken: [undefined], reports });
});

test('a lagging server does not undo a change, and corrects a list sent by another server', async () => {
  const { clock, one, two, cell } = await start('a');
  one.replica.write(to('green'));
  await clock.advance(5_000);
  expect(cell.taken).toEqual(['blue', 'green']);
  two.replica.write(to('green'));
  two.replica.write(to('blue'));
  await clock.advance(100);
  expect(cell.taken).toEqual(['blue', 'green', 'blue']);
});

test('a host keeps its routes while disconnected, until another edge host is chosen', async () => {
  const { clock, one, cell } = await start('a');
  one.replica.write({ [presenceKey(cellId)]: undefined });
  await clock.advance(5_000);
  expect(cell.taken).toEqual(['blue']);
  one.replica.write(chosen('b'));
  await clock.advance(100);
  expect(cell.taken).toEqual(['blue', undefined]);
});

test("servers detect a hung proxy and expire an unresponsive host's report", async () => {
  const { clock, two, cell } = await start('a');
  cell.isBroken = true;
  await clock.advance(10_000);
  expect(two.feed.reports().get(cellId)).toMatchObject({ problem: 'the proxy is not responding' });
  cell.stop.abort();
  await clock.advance(20_000);
  expect(two.feed.reports().size).toBe(0);
});

test('a host is current for a change once it has loaded it, even while newer lists arrive', async () => {
  const { clock, one, cell } = await start('a');
  const isCurrent = (since?: number) => reportsSince(one.feed.reports(), since).get(cellId)?.isCurrent;
  cell.loading = [];
  one.replica.write(to('green'));
  const own = one.replica.state.revision;
  await clock.advance(100);
  one.replica.write(to('red'));
  await clock.advance(100);
  expect(isCurrent(own)).toBe(false);
  cell.loading[0]?.();
  await clock.advance(1);
  expect([isCurrent(own), isCurrent(own + 1), isCurrent()]).toEqual([true, false, false]);
});

test('a host is not current after a revert while it is still loading the intermediate list', async () => {
  const { clock, one, cell } = await start('a');
  cell.loading = [];
  for (const guid of ['green', 'blue']) {
    one.replica.write(to(guid));
    await clock.advance(100);
  }
  expect(one.feed.reports().get(cellId)?.isCurrent).toBe(false);
  cell.loading[1]?.();
  await clock.advance(1);
  expect(one.feed.reports().get(cellId)?.isCurrent).toBe(true);
});

test('treats certificates beyond a full report as missing', async () => {
  const { clock, one, cell } = await start('a');
  const [name, facts] = [
    'x.test',
    { source: 'internal', fingerprint: 'f', issuer: 'CA', notBefore: 0, notAfter: 1 },
  ];
  const held = { ...facts, hosts: [name] };
  one.replica.write({ [routeCertificateKey(name)]: routeCertificateSchema.parse({ v: 1, name, held }) });
  const lastWith = async (count: number) => {
    cell.gaps = Array.from({ length: count }, () => ({ certificate: 'a.test', reason: 'not yet' }));
    await clock.advance(5_000);
    return one.feed.reports().get(cellId)?.gaps?.at(-1)?.certificate;
  };
  expect([await lastWith(edgeGapsMax - 1), await lastWith(edgeGapsMax)]).toEqual(['a.test', name]);
});
