import { expect, it } from 'vitest';
import { routeSpecSchema } from '../../../model/route.ts';
import { blamedRoute, proxyConfig } from './haproxy.ts';
import { silenceDefaults } from './haproxy-limits.ts';
import type { StatRow } from './haproxy-stats.ts';
import { routeId, serverCommands, slotCount, type Target } from './haproxy-targets.ts';
import { trafficOf } from './haproxy-traffic.ts';

const route = routeSpecSchema.parse({
  host: 'shop.test',
  sticky: true,
  targets: [{ guid: 'web', port: 80 }],
});
const backend = 'shop.test:web:80';
const at = (index: number): string => `10.0.0.1:3000${index}`;
const target = (...indexes: number[]): Target => ({
  backend,
  route,
  guid: 'web',
  weight: 1,
  at: '198.19.1.1:80',
  instances: indexes.map((index) => ({ index, at: at(index) })),
});
const row = (server: string, more: Partial<StatRow> = {}): StatRow => ({
  server,
  at: '',
  isOn: false,
  open: 0,
  total: 0,
  errors: 0,
  rate: 0,
  latencyMs: 0,
  ...more,
});
const slots = [row('slot0', { at: at(0), isOn: true }), row('slot1'), row('slot2')];

it('adds a new instance before removing the old one', () => {
  expect(serverCommands(target(0), slots)).toEqual([]);
  expect(serverCommands(target(1), slots)).toEqual([
    `set server ${backend}/slot1 addr 10.0.0.1 port 30001`,
    `set server ${backend}/slot1 state ready`,
    `set server ${backend}/slot0 state maint`,
  ]);
});

it('asks for more slots only when old and new instances do not fit together', () => {
  expect(slotCount(target(1), slots)).toBe(3);
  expect(slotCount(target(1, 2, 3), slots)).toBeGreaterThan(6);
});

it('sets the client timeout to the longest HTTP route timeout', () => {
  const tcp = { ...route, protocol: 'tcp' as const, timeoutMs: 900_000 };
  expect(silenceDefaults([{ ...route, timeoutMs: 100 }, tcp])).toContain('timeout client 60000');
  expect(silenceDefaults([route, { ...route, timeoutMs: 300_000 }])).toContain('timeout client 300000');
});

it('keeps counting across a reload', () => {
  const stats = (more: Partial<StatRow>) => new Map([[backend, [row('BACKEND', more)]]]);
  const before = { at: 0, workers: new Map([[1, stats({ total: 1_000, errors: 7 })]]) };
  const workers = new Map([
    [1, stats({ total: 1_010, errors: 7, open: 1, latencyMs: 40 })],
    [2, stats({ total: 30, errors: 2, open: 2, latencyMs: 8 })],
  ]);
  expect(trafficOf([target()], { at: 2_000, workers }, before)).toMatchObject([
    { rate: 20, errorRate: 1, open: 3, latencyMs: 16 },
  ]);
  expect(trafficOf([target()], { ...before, at: 2_000 }, before)).toEqual([]);
});

it('disables the route that causes a config error', () => {
  const list = { routes: [route], certificates: [], proxyFrom: [] };
  const host = {
    certificates: [],
    ports: [80],
    stats: undefined,
    folder: '/x',
    hasIpv6: false,
    source: '198.19.0.1',
    holdMs: 1,
  };
  const config = (...refused: string[]): string =>
    proxyConfig({ ...host, list, targets: [target()], refused: new Set(refused), digest: () => 'd' }).text;
  const blamed = (word: string) => {
    const line =
      config()
        .split('\n')
        .findIndex((one) => one.includes(word)) + 1;
    return blamedRoute([route], config(), `parsing [/x/haproxy.cfg.new:${line}] : no`);
  };
  expect(blamed('dynamic-cookie-key')).toBe(route);
  expect(blamed('noreuseport')).toBeUndefined();
  expect(config(routeId(route))).not.toContain(backend);
});
