/** Tests a real HAProxy whose ports are in use by another program, a connection or an old proxy. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Namespace } from '../../kit/networking/namespaces.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import { ask, certificate, curl, names, reason, route, sh, space, status, take } from './proxy-fixture.ts';

const it = test.skipIf(because(reason));

it('reports the program using port 80, serves the other ports and binds port 80 once it is free', async () => {
  await ask('serve', 'other', '127.0.0.1', 80);
  await take([route('shop.test', 'a'), route(undefined, 'b', { protocol: 'tcp', listen: 81 })]);
  expect((await ask('state')).troubles).toEqual([
    { code: 'network.route-port', figure: 80, reason: expect.stringMatching(/node|MainThread/) },
  ]);
  expect(await names('shop.test:81')).toEqual(['b']);
  await ask('close', 'other');
  await eventually(async () => expect((await ask('state')).troubles).toEqual([]));
  expect(await names('shop.test')).toEqual(['a']);
});

it('skips only the route whose port is used by an outgoing connection, and applies other changes', async () => {
  const listen = await ask('dial');
  const guarded = route('shop.test', 'a', { allowFrom: ['10.9.9.9'] });
  await take([route(undefined, 'b', { protocol: 'tcp', listen }), guarded, route('after.test', 'b')]);
  expect(await status("'{shop,after}.test'")).toBe('403 200');
  expect((await ask('state')).gaps).toEqual([
    { port: listen, reason: expect.stringContaining('in use by an outgoing connection') },
  ]);
  await ask('hangUp');
  await eventually(async () => expect(await names(`shop.test:${listen}`)).toEqual(['b']));
  await eventually(async () => expect((await ask('state')).gaps).toEqual([]));
});

it('starts without a server when another program has taken the port of one route', async () => {
  await take([route('shop.test', 'a'), route(undefined, 'b', { protocol: 'tcp', listen: 82 })]);
  await ask('endAll');
  await ask('serve', 'other', '0.0.0.0', 82);
  await ask('agent', 30_000);
  await eventually(async () => expect(await names('shop.test')).toEqual(['a']));
  await eventually(async () => expect((await ask('state')).troubles).toMatchObject([{ figure: 82 }]));
  await ask('close', 'other');
  await eventually(async () => expect(await names('shop.test:82')).toEqual(['b']));
});

it('does not start HAProxy from a configuration emptied by a power cut', async () => {
  await take([route('shop.test', 'a')]);
  await ask('endAll');
  await sh(': >proxy/haproxy.cfg');
  await ask('agent', 30_000);
  await take([route('shop.test', 'b')]);
  expect(await names('shop.test')).toEqual(['b']);
  // Expects exactly one HAProxy master and one worker.
  expect(
    await sh(
      `grep -lsF "$PWD/proxy/"master.sock /proc/[0-9]*/cmdline | xargs -r grep -lzE '(^|/)haproxy$' | wc -l`,
    ),
  ).toBe('2');
});

describe('in front of an old proxy', () => {
  let visitor: Namespace;
  const visit = (words: string) =>
    visitor.sh(`curl -sk --noproxy '*' --connect-to ::10.9.0.1: ${words} || echo "exit $?"`);
  const who = (url: string) => visit(`-o /dev/null -w '%header{x-name}' ${url}`);
  const front = { front: {}, acmeThumbprint: 't'.repeat(43), acmeHosts: ['shop.test'] };
  const routes = [
    route('shop.test', 'a'),
    route('x.shop.test', 'b', { path: '/api' }),
    route('bare.test', 'a'),
  ];

  beforeAll(async () => {
    if (reason !== undefined) return;
    visitor = await Namespace.open();
    await space.connect('eth0', visitor, 'eth0');
    await sh('ip address add 10.9.0.1/24 dev eth0; ip link set eth0 up');
    await visitor.sh('ip address add 10.9.0.2/24 dev eth0; ip link set eth0 up');
    await ask('take', { routes: [], certificates: [], proxyFrom: [] });
    await eventually(async () => expect(await curl('shop.test')).toBe('exit 7'));
    await certificate('old');
    await sh('mv shop.pem old-tls.pem');
    await ask('serve', 'old', '0.0.0.0', 80);
    await ask('serveTls', 'old-tls');
  });
  afterAll(() => void (reason === undefined && visitor.close()));

  it('serves routed names and forwards the rest, with no failed requests during the switch', async () => {
    await ask('load', 'blog.test', '10.9.0.1', false);
    await take([], front);
    await take(routes, { ...front, ...(await certificate('new')) });
    await eventually(async () => expect(await who('https://shop.test')).toBe('a'));
    expect(Object.keys(await ask('counts'))).toEqual(['old']);
    expect((await ask('state')).troubles).toEqual([]);
    expect(await visit('-v https://blog.test 2>&1')).toContain('O=old');
    // Includes unrouted paths of a routed name, and a name that has no certificate yet.
    for (const url of ['x.shop.test/api', 'x.shop.test/', 'bare.test', 'blog.test']) {
      const [plain, secure] = { 'x.shop.test/api': ['', 'b'], 'bare.test': ['a', 'old-tls'] }[url] ?? [];
      expect([await who(url), await who(`https://${url}`)], url).toEqual([
        plain ?? 'old',
        secure ?? 'old-tls',
      ]);
    }
    const challenge = '/.well-known/acme-challenge/to-ken';
    expect(await visit(`shop.test${challenge}`)).toBe(`to-ken.${front.acmeThumbprint}`);
    expect(JSON.parse(await visit(`blog.test${challenge}`))).toMatchObject({
      name: 'old',
      // This source address does not match allowlists of private ranges.
      from: '198.19.0.1',
      headers: { 'x-forwarded-for': '10.9.0.2' },
    });
    expect(await visit('blog.test:7455')).toBe('exit 7');
  });

  it('takes over HTTPS for a name once its certificate arrives, without a reload', async () => {
    const all = [...routes, route('*.bare.test', 'b')];
    await take(all, front);
    const { pid } = await ask('state');
    const met = () => Promise.all(['bare.test', 'x.bare.test'].map((name) => who(`https://${name}`)));
    expect(await met()).toEqual(['old-tls', 'old-tls']);
    const certificates = [{ name: 'shop', hosts: ['bare.test', '*.bare.test'], serial: 'bare' }];
    await take(all, { ...front, certificates });
    await eventually(async () => expect(await met()).toEqual(['a', 'b']));
    await take(all, front);
    expect([await met(), (await ask('state')).pid]).toEqual([['old-tls', 'old-tls'], pid]);
  });

  it('restores its rules after a flush, and hands traffic back when disabled', async () => {
    await sh('nft flush ruleset');
    await eventually(async () => expect(await who('bare.test')).toBe('a'));
    await take(routes);
    await eventually(async () => expect(await who('bare.test')).toBe('old'));
    expect((await ask('state')).troubles).toMatchObject([{ figure: 80 }, { figure: 443 }]);
  });

  it('takes over the ports without a failed request once the old proxy is gone', async () => {
    await take(routes, front);
    await eventually(async () => expect(await who('bare.test')).toBe('a'));
    await Promise.all([ask('close', 'old'), ask('close', 'old-tls')]);
    expect(await visit('blog.test')).toBe(
      'No route matches this hostname and path, and the fallback proxy is not responding.',
    );
    await ask('load', 'bare.test', '10.9.0.1', false);
    await take(routes);
    await eventually(async () => expect(await sh('ss -Hltn; nft list ruleset')).not.toContain(':7455'));
    expect(Object.keys(await ask('counts'))).toEqual(['a']);
  });

  it('passes the client address to the old proxy, even behind a load balancer', async () => {
    await take(routes, { front: { proxyProtocol: true }, proxyFrom: ['10.9.0.2'] });
    await eventually(() => ask('echo', '10.9.0.1', 80));
    const request =
      'PROXY TCP4 192.0.2.7 192.0.2.1 5000 80\\r\\nGET / HTTP/1.0\\r\\nHost: blog.test\\r\\n\\r\\n';
    await visitor.sh(`exec 3<>/dev/tcp/10.9.0.1/80; printf '${request}' >&3; cat <&3`);
    // The address fields of the PROXY protocol v2 header.
    expect((await ask('echoed')).slice(16, 24)).toEqual([192, 0, 2, 7, 10, 9, 0, 1]);
  });
});
