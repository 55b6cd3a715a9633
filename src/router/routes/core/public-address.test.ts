import { expect, test } from 'vitest';
import { routeSpecSchema } from '../../../model/route.ts';
import { linkFor, proxyUseOf } from './public-address.ts';

const network = {
  own: '10.0.0.11',
  addresses: [
    { name: 'lan', local: '10.0.0.11', bits: 24 },
    { name: 'wan', local: '192.0.2.5', bits: 28 },
    { name: 'wan', local: '203.0.113.10', bits: 32 },
  ],
  defaultRoutes: [{ dev: 'wan', gateway: '192.0.2.1' }],
};

test.each([
  ['10.0.0.99', undefined, { interface: 'lan', via: '10.0.0.11', isNeighbour: true }],
  ['203.0.113.10', undefined, { interface: 'wan', via: '192.0.2.5', isNeighbour: false }],
  ['203.0.113.11', 'lan', { interface: 'lan', via: '10.0.0.11', isNeighbour: false }],
  ['10.0.0.99', 'eth7', 'no interface eth7 with an IPv4 address was found'],
  ['192.0.2.1', undefined, 'it is the gateway address'],
  ['192.0.2.5', undefined, "it is the host's own address on wan"],
  ['192.0.2.15', undefined, 'it is the broadcast address of 192.0.2.0/28'],
])('selects the link for %s with interface %s', (address, name, link) => {
  expect(linkFor({ address, interface: name }, network)).toEqual(link);
});

test('the health check uses HTTP only if port 80 accepts plain HTTP', () => {
  const use = (route: object, ...proxyFrom: string[]) => {
    const routes = [routeSpecSchema.parse({ ...route, targets: [{ guid: 'web', port: 8080 }] })];
    return proxyUseOf({ routes, certificates: [], proxyFrom });
  };
  expect(use({ host: 'a.test' }, '10.0.0.0/8')).toEqual({ ports: [80, 443], speaksHttp: true });
  expect(use({ host: 'a.test' }, '0.0.0.0/0').speaksHttp).toBe(false);
  expect(use({ protocol: 'tcp', listen: 80 })).toEqual({ ports: [80], speaksHttp: false });
});
