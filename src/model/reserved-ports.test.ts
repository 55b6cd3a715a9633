import { expect, test } from 'vitest';
import { firewallRules, usualPorts } from './firewall.ts';
import { whyReserved } from './reserved-ports.ts';

test('every port that Skep opens for itself is reserved', () => {
  const mesh = { range: '10.1.0.0/16', endpoint: '10.0.0.1' };
  const rules = firewallRules({ ports: usualPorts, peers: ['10.0.0.2'], mesh, routePorts: [] });
  const ports = rules.flatMap((rule) => rule.ports.split('-').map(Number));

  expect(ports).toContain(7405);
  expect(ports.filter((port) => whyReserved(port) === undefined)).toEqual([]);
});
