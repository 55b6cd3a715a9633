import { expect, test } from 'vitest';
import { portsInTurn, portsToExpose } from './exposed-ports.ts';
import { imagePorts } from './image-ports.ts';

const tcp = (port: number) => ({ port, protocol: 'tcp' as const });
const udp = (port: number) => ({ port, protocol: 'udp' as const });

test('exposes each declared, published and image port once', () => {
  const lrp = {
    ports: [80],
    fixedPorts: [{ containerPort: 443, hostPort: 443 }],
    expose: [tcp(9000), udp(53)],
    service: { publish: [{ hostPort: 8080, containerPort: 9000, protocol: 'tcp' as const }] },
  };
  expect(portsToExpose(lrp, [tcp(9000), tcp(9001)])).toEqual([tcp(9000), udp(53), tcp(9001)]);
});

test('skips TCP ports that the engine already publishes, but not their UDP counterparts', () => {
  const lrp = { ports: [80], fixedPorts: [{ containerPort: 443, hostPort: 443 }] };
  expect(portsToExpose(lrp, [tcp(80), udp(80), tcp(443), udp(443)])).toEqual([udp(80), udp(443)]);
});

test('allocates ports sequentially and wraps around', () => {
  expect(portsInTurn(32_766, 3, new Set([32_767]))).toEqual([32_766, 30_000, 30_001]);
});

test('returns fewer ports when the range is exhausted', () => {
  const all = new Set(Array.from({ length: 2_767 }, (_, at) => 30_001 + at));
  expect(portsInTurn(31_000, 2, all)).toEqual([30_000]);
});

test('parses image ports and ranges, ignoring invalid ones', () => {
  expect(imagePorts(['8000-8002/tcp', '53/udp', '80', '0/tcp', '70000/tcp', '9/sctp', 'web'])).toEqual([
    udp(53),
    tcp(80),
    tcp(8000),
    tcp(8001),
    tcp(8002),
  ]);
});

test("limits an image's ports to the first 64", () => {
  const ports = imagePorts(['10000-20000/udp', '80/tcp']);
  expect([ports.length, ports[0], ports.at(-1)]).toEqual([64, tcp(80), udp(10_062)]);
});
