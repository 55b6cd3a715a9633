import { describe, expect, it } from 'vitest';
import { type ListedService, listedServiceSchema } from '../../api/networking/service-list.ts';
import { hasOtherNames, hostsFiles, nameServers, resolvConf, shortNames } from './names.ts';

const range = '198.19.0.0/16';

function service(guid: string, last: number, more: Partial<ListedService> = {}): ListedService {
  return listedServiceSchema.parse({
    guid,
    application: 'shop',
    address: `198.19.1.${last}`,
    names: [guid.toLowerCase()],
    instances: [],
    ...more,
  });
}

const instance = (index: number, address?: string): ListedService['instances'][number] =>
  listedServiceSchema.shape.instances.element.parse({
    index,
    instanceGuid: `i${index}`,
    cell: 'host-a',
    ready: true,
    address,
    ports: [],
  });

/** Summarizes each zone's names with their last octets, such as `shop: db 1, web 2`. */
const short = (services: readonly ListedService[]): string[] =>
  [...hostsFiles(services)].map(([zone, text]) => {
    const lines = text.trimEnd().split('\n');
    const names = lines.map((line) => {
      const [address = '', host = ''] = line.split(' ');
      return `${host.replace(`.${zone}.skep.internal`, '')} ${address.split('.').at(-1)}`;
    });
    return `${zone}: ${names.sort().join(', ')}`;
  });

describe('the hosts files', () => {
  it("list each service's full name, in one file per application", () => {
    const files = hostsFiles([
      service('web', 1),
      service('db', 2),
      service('mail', 3, { application: 'Bank' }),
    ]);
    expect(Object.fromEntries(files)).toEqual({
      shop: '198.19.1.1 web.shop.skep.internal\n198.19.1.2 db.shop.skep.internal\n',
      bank: '198.19.1.3 mail.bank.skep.internal\n',
    });
  });

  it.each<[string, readonly ListedService[], string[]]>([
    [
      "an explicit name takes precedence over one derived from an LRP's name",
      [service('db', 1), service('shop-db', 2, { names: ['db'], named: true })],
      ['shop: db 2'],
    ],
    [
      'an alias counts as an explicit name',
      [service('db', 1), service('postgres', 2, { names: ['postgres', 'db'] })],
      ['shop: db 2, postgres 2'],
    ],
    [
      'if two LRPs claim a name, the first alphabetically gets it',
      [service('z', 1, { names: ['db'], named: true }), service('a', 2, { names: ['db'], named: true })],
      ['shop: db 2'],
    ],
    ['names that differ only in case also conflict', [service('db', 1), service('DB', 2)], ['shop: db 2']],
    [
      'two applications can both have a db',
      [
        service('shop-db', 1, { names: ['db'] }),
        service('bank-db', 2, { names: ['db'], application: 'bank' }),
      ],
      ['bank: db 2', 'shop: db 1'],
    ],
    [
      'an instance has a name when it has an address',
      [service('db', 1, { names: ['db', 'sql'], instances: [instance(0, '198.19.1.10'), instance(1)] })],
      ['shop: 0.db 10, 0.sql 10, db 1, sql 1, tasks.db 10, tasks.sql 10'],
    ],
    [
      "an instance gets no name under another service's name",
      [service('DB', 1), service('db', 2, { instances: [instance(0, '198.19.1.10')] })],
      ['shop: db 1'],
    ],
    [
      'invalid host names are omitted',
      [
        service('a', 1, { names: ['a..b', ''] }),
        service('c'.repeat(64), 2),
        service('d', 3, { names: ['d\n1.2.3.4 evil', 'd'] }),
        service('e', 4, { application: 'x..y' }),
      ],
      ['shop: d 3'],
    ],
  ])('%s', (_, services, expected) => {
    expect(short(services).sort()).toEqual(expected);
    expect(short(services.toReversed()).sort()).toEqual(expected);
  });

  it('assign a name that is ambiguous between two applications to only one', () => {
    const parent = service('db', 1, { application: 'eu', instances: [instance(0, '198.19.1.10')] });
    const child = service('0', 2, { application: 'db.eu' });
    const lines = [...hostsFiles([parent, child]).values()].join('').trimEnd().split('\n');
    expect(lines.sort()).toEqual([
      '198.19.1.1 db.eu.skep.internal',
      '198.19.1.10 tasks.db.eu.skep.internal',
      '198.19.1.2 0.db.eu.skep.internal',
    ]);
  });
});

it('detects whether a service change affects its names', () => {
  const before = service('db', 1, { instances: [instance(0, '198.19.1.10')] });
  expect(hasOtherNames(undefined, before)).toBe(true);
  expect(hasOtherNames(before, { ...before, instances: [...before.instances, instance(1)] })).toBe(false);
  expect(hasOtherNames(before, { ...before, instances: [] })).toBe(true);
  expect(hasOtherNames(before, { ...before, named: true })).toBe(true);
  expect(hasOtherNames(before, { ...before, names: ['db', 'sql'] })).toBe(true);
});

describe('container resolv.conf', () => {
  const own = 'nameserver 198.19.0.1\nnameserver 198.19.0.2\nsearch shop.skep.internal';
  it.each([
    ['nothing', '', `${own}\noptions ndots:1 timeout:1 attempts:3\n`],
    [
      'its search list and options',
      '# by hand\nnameserver 10.0.0.1\nsearch Example.com. corp.example.com\noptions ndots:5 rotate\noptions timeout:2\n',
      `${own} example.com corp.example.com\noptions ndots:1 timeout:1 attempts:3 rotate\n`,
    ],
    [
      'the last search list',
      'search a.example\ndomain b.example\n',
      `${own} b.example\noptions ndots:1 timeout:1 attempts:3\n`,
    ],
    [
      'only valid domains and options',
      'search . a..b shop.skep.internal\noptions é edns0',
      `${own}\noptions ndots:1 timeout:1 attempts:3 edns0\n`,
    ],
    [
      'six domains at most',
      'search a b c d e f g',
      `${own} a b c d e\noptions ndots:1 timeout:1 attempts:3\n`,
    ],
    [
      'no more than musl can read',
      `search ${'a'.repeat(63)}.${'a'.repeat(63)} ${'b'.repeat(63)}.${'b'.repeat(63)} c`,
      `${own} ${'a'.repeat(63)}.${'a'.repeat(63)} c\noptions ndots:1 timeout:1 attempts:3\n`,
    ],
  ])('inherits from the host: %s', (_, host, expected) => {
    expect(resolvConf('Shop', range, host)).toBe(expected);
  });

  it('omits invalid search domains', () => {
    expect(resolvConf('a..b', range, '')).toBe(
      'nameserver 198.19.0.1\nnameserver 198.19.0.2\noptions ndots:1 timeout:1 attempts:3\n',
    );
  });
});

it('gives the name servers the first two addresses of the range', () => {
  expect(nameServers('10.99.0.0/16')).toEqual(['10.99.0.1', '10.99.0.2']);
  expect(nameServers('10.99.64.128/25')).toEqual(['10.99.64.129', '10.99.64.130']);
});

describe('a shared network', () => {
  const on = (application: string, since: number, names: string[], aliases?: string[]) => ({
    application,
    since,
    names,
    networks: [{ name: 'Proxy', aliases }],
  });
  const old = service('shop_web', 1, on('shop', 1, ['web'], ['blog_web', 'store']));
  const young = service('blog_web', 2, on('blog', 2, ['web', 'news']));
  const services = [young, old, service('shop_db', 3, { names: ['db'] })];

  it('lists only its members by LRP name, and gives contested names to the oldest', () => {
    expect(short(services).sort()).toEqual([
      '_proxy: blog_web 2, news 2, shop_web 1, store 1, web 1',
      'blog: news 2, web 2',
      'shop: db 3, web 1',
    ]);
  });

  it("is searched after the container's own application", () => {
    const resolver = { networks: [{ name: 'Proxy' }], dnsOptions: ['ndots:2'] };
    expect(resolvConf('blog', range, 'search lan', resolver)).toContain(
      'search blog.skep.internal _proxy.skep.internal lan\noptions ndots:2 timeout:1',
    );
    const names = shortNames(services, 'blog', resolver);
    expect(names).toContainEqual({ name: 'web', address: '198.19.1.2' });
    expect(names.map(({ name }) => name).sort()).toEqual(['blog_web', 'news', 'shop_web', 'store', 'web']);
  });
});

it('resolves tasks and dnsrr names to ready instances only', () => {
  const waiting = { ...instance(1, '198.19.1.11'), ready: false };
  const before = service('db', 1, { dnsrr: true, instances: [waiting] });
  const after = { ...before, instances: [instance(0, '198.19.1.10'), waiting, instance(2, '198.19.1.12')] };
  expect(short([before])).toEqual(['shop: 1.db 11, db 1']);
  expect(short([after])).toEqual(['shop: 0.db 10, 1.db 11, 2.db 12, db 10, db 12, tasks.db 10, tasks.db 12']);
  expect(hasOtherNames(before, { ...before, instances: [{ ...waiting, ready: true }] })).toBe(true);
});

it.each([true, false])('a replacement next to a ready instance changes no name (ready: %s)', (ready) => {
  const old = instance(0, '198.19.1.10');
  const before = service('db', 1, { instances: [old] });
  const after = { ...before, instances: [old, { ...old, instanceGuid: 'next', ready }] };

  expect(hostsFiles([after])).toEqual(hostsFiles([before]));
  expect(hasOtherNames(before, after)).toBe(false);
});
