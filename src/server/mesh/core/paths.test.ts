import { expect, test } from 'vitest';
import { type MeshFixture, noAnswer, pathMap, through } from '../../../../test/kit/mesh-paths.ts';
import type { CellId } from '../../../model/ids.ts';
import { fewPaths, pathText } from '../../../wording/mesh/path-text.ts';
import { pathProblems, withoutCutOffAskers } from './path-problems.ts';
import { pathSteps } from './path-steps.ts';

test('lists one path per pair of hosts', () => {
  expect(pathMap().all().map(pathText)).toEqual([
    'h1 - h2: direct, <1 ms, last handshake 42 s ago',
    'h1 - h3: direct, 61 ms, last handshake 42 s ago',
    'h1 - h4: direct, 61 ms, last handshake 42 s ago',
    'h2 - h3: direct, 61 ms, last handshake 42 s ago',
    'h2 - h4: direct, 61 ms, last handshake 42 s ago',
    'h3 - h4: relayed by h1, 122 ms',
  ]);
});

const lostH2 = { 'h1>h2': noAnswer, 'h3>h2': noAnswer, 'h4>h2': noAnswer };
const cutH2 = { 'h1 h2': noAnswer, 'h2 h3': noAnswer, 'h2 h4': noAnswer };

test.each<[string, MeshFixture, string[]]>([
  ['a relay between two hosts behind NAT', {}, []],
  ['a host that has just died', { paths: lostH2 }, []],
  ['a host that died long ago', { paths: cutH2, hosts: { h2: { ageMs: 60_000 } } }, []],
  ['an unreachable endpoint', { paths: cutH2 }, ['error mesh.port h2']],
  [
    'an endpoint that only allows outbound traffic',
    { paths: { 'h2 h3': through('h1'), 'h2 h4': through('h1') } },
    ['warning mesh.port h2'],
  ],
  [
    'a network that blocks outbound UDP',
    { paths: { 'h1 h4': noAnswer, 'h2 h4': noAnswer, 'h3 h4': noAnswer } },
    ['error mesh.port h4'],
  ],
  ['no relay', { paths: { 'h3 h4': noAnswer } }, ['error mesh.path h3:h4']],
  ['a link with a small MTU', { paths: { 'h3>h1': { largestPacket: 1232 } } }, ['error mesh.mtu h1:h3']],
  [
    'a host without its interface',
    { paths: cutH2, hosts: { h2: { driver: undefined, trouble: 'wg is missing' } } },
    ['error mesh.host h2'],
  ],
  ['a rejected key', { hosts: { h3: { trouble: 'h4 has this key' } } }, ['warning mesh.host h3']],
])('%s', (_what, fixture, expected) => {
  const found = pathProblems(pathMap(fixture), new Set(['h1', 'h2', 'h3']));
  expect(found.map(({ severity, code, subject }) => `${severity} ${code} ${subject}`)).toEqual(expected);
});

test('reports a blocked port with a fix', () => {
  expect(pathProblems(pathMap({ paths: cutH2 }), new Set())[0]?.lines.join()).toMatch(
    /^h2 is unreachable at 203.0.113.2:7403 from h1, h3, h4: UDP port 7403 is blocked.*; open UDP port 7403/,
  );
});

test('does not blame the peers of a host with a blocked port', () => {
  const [h1, h2, h3, h4] = ['h1', 'h2', 'h3', 'h4'] as [CellId, CellId, CellId, CellId];
  const unreached = new Map([
    [h1, [h2]],
    [h2, undefined],
    [h3, [h2, h4]],
  ]);
  expect([...withoutCutOffAskers(pathMap({ paths: cutH2 }), unreached)]).toEqual([
    [h2, undefined],
    [h3, [h4]],
  ]);
  expect(withoutCutOffAskers(pathMap(), unreached)).toEqual(unreached);
});

test('servers that need a relay get a warning', () => {
  expect(pathProblems(pathMap(), new Set(['h3', 'h4']))).toMatchObject([{ code: 'mesh.servers' }]);
});

test("a dead host's stale report does not make its paths look healthy", () => {
  expect(pathMap({ paths: lostH2 }).all()[0]).toMatchObject({ hosts: ['h1', 'h2'], state: 'broken' });
  const old = { ageMs: 60_000 };
  expect(pathMap({ hosts: { h1: old, h2: old } }).all()[0]).toMatchObject({ state: 'unknown' });
});

test('directMs returns a round-trip time only for direct paths that carry large packets', () => {
  const map = pathMap({ paths: { 'h2>h4': { largestPacket: 1200 } } });
  expect([map.directMs('h3', 'h1'), map.directMs('h3', 'h4'), map.directMs('h2', 'h4')]).toEqual([
    61,
    undefined,
    undefined,
  ]);
});

test('traces a connection over the paths it uses', () => {
  const all = pathMap({ paths: { 'h3 h4': noAnswer } }).all();
  expect(pathSteps(all, new Set(['h1', 'h3']), new Set(['h4']))).toMatchObject([
    { ok: true, text: expect.stringContaining('h1 - h4: direct') },
    { ok: false, text: expect.stringContaining('h3 - h4: broken'), hint: expect.stringContaining('NAT') },
  ]);
});

test('a large mesh shows its worst paths', () => {
  const good = Array.from({ length: 5 }, () => pathMap().all()).flat();
  const { shown, more } = fewPaths([...good, ...pathMap({ paths: { 'h3 h4': noAnswer } }).all()]);
  expect([shown[0]?.state, shown[1]?.state, shown.length, more]).toEqual(['broken', 'relayed', 15, 21]);
});
