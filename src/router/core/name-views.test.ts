import { expect, it } from 'vitest';
import { listedInstance, listedService } from '../../../test/kit/networking/router-world.ts';
import type { ListedService } from '../../api/networking/service-list.ts';
import { keyInConf, plainNames, viewConf, viewFiles, viewOf } from './name-views.ts';
import { engineUpstreams, type Resolver, resolvConf } from './names.ts';

const range = '198.19.0.0/16';
const proxy = [{ name: 'proxy' }];
const service = (guid: string, application: string, last: number, more: object) =>
  listedService([], { guid, application, address: `198.19.1.${last}`, named: true, ...more });
const services = [
  service('shop_db', 'shop', 1, { names: ['db', 'db.local'] }),
  service('bank_db', 'bank', 2, { names: ['db', 'ledger'], networks: proxy }),
  service('bank_vault', 'bank', 3, { names: ['vault'] }),
  service('shop.example', 'shop', 4, { names: ['shop.example'], named: undefined }),
];
const view = (application: string, resolver?: Resolver) =>
  viewOf({ instanceGuid: 'i', application, resolver }, range);
const filesOf = (application: string, resolver?: Resolver) =>
  viewFiles(view(application, resolver), plainNames(services));

/** Returns each plain name with the last octet of its address, such as `db 1`. */
const plain = (application: string, resolver?: Resolver): string[] =>
  [...filesOf(application, resolver).hosts.matchAll(/^198\.19\.1\.(\d+) \S+ (\S+)$/gm)]
    .map(([, last, name]) => `${name} ${last}`)
    .sort();

it('gives each application its own plain names, and no others', () => {
  expect(plain('bank')).toEqual(['db 2', 'ledger 2', 'vault 3']);
  expect(plain('empty')).toEqual([]);
});

it('does not let an LRP named after an internet domain shadow that domain', () => {
  expect(plain('shop')).toEqual(['db 1', 'db.local 1']);
});

it('adds the names of shared networks after those of the application', () => {
  expect(plain('shop', { networks: proxy })).toEqual(['bank_db 2', 'db 1', 'db.local 1', 'ledger 2']);
});

it("includes Docker's container names and network-qualified names", () => {
  const instances = [0, 1].map((index) => listedInstance(index, 'a', { address: `198.19.1.1${index}` }));
  const web = service('shop_web', 'shop', 9, { names: ['web'], instances });
  const odd = service('odd', 'shop', 8, { names: ['odd', 'db.proxy', 'web.shop_default'] });
  const addressesOf = (name: string, more: readonly ListedService[] = []) => {
    const { hosts } = viewFiles(view('shop', { networks: proxy }), plainNames([...services, web, ...more]));
    return hosts
      .split('\n')
      .flatMap((line) => (line.endsWith(` ${name}`) ? [line.split(/[. ]/)[3]] : []))
      .join();
  };
  const wanted = {
    'shop-db-1': '1',
    'shop-db-2': '',
    'shop-web-1': '10',
    'shop-web-2.shop_default': '11',
    'web.shop_default': '9',
    'db.proxy': '2',
    'bank-db-1': '2',
    'bank-vault-1': '',
    'db.bank_default': '',
  };
  expect(Object.fromEntries(Object.keys(wanted).map((name) => [name, addressesOf(name)]))).toEqual(wanted);
  expect(['db.proxy', 'web.shop_default', 'shop-odd-1'].map((name) => addressesOf(name, [odd]))).toEqual([
    '8',
    '8',
    '',
  ]);
});

it('shares a server among containers that differ only in DNS options', () => {
  const keys = [{}, { dnsOptions: ['ndots:2'] }, { networks: proxy }, { dns: ['192.0.2.53'] }].map(
    (resolver) => view('shop', resolver).key,
  );
  expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 2, 3]);
});

it("recovers the view key from its server's config", () => {
  const one = view('Shop', { networks: proxy, dns: ['192.0.2.53'] });
  expect(keyInConf(viewConf(one, range, 31_400, { hosts: '/h', servers: '/s' }))).toBe(one.key);
});

it("routes custom name servers through Docker's resolver, except on the host network", () => {
  const resolver = { dns: ['192.0.2.53', '192.0.2.54', '192.0.2.55'] };
  expect(resolvConf('shop', range, '', resolver)).toBe(
    'nameserver 127.0.0.11\nsearch shop.skep.internal\noptions ndots:1\n',
  );
  expect(engineUpstreams(range, resolver)).toEqual(['198.19.0.1', '192.0.2.53', '192.0.2.54']);
  expect(resolvConf('shop', range, '', resolver, true)).toMatch(/^(nameserver 192\.0\.2\.5\d\n){3}options /);
});

it("ignores Skep's and Docker's name servers in a container's dns setting", () => {
  const dns = ['127.0.0.11', '198.19.0.1'];
  expect(view('shop', { dns })).toEqual(view('shop'));
  expect(resolvConf('shop', range, '', { dns })).toBe(resolvConf('shop', range, ''));
  expect(engineUpstreams(range, { dns: [...dns, '192.0.2.53'] })).toEqual(['198.19.0.1', '192.0.2.53']);
});
