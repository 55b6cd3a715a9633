/** Tests routes with curl against a real HAProxy in a network namespace. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import {
  ask,
  certificate,
  curl,
  curlCommand,
  directory,
  names,
  reason,
  route,
  seen,
  service,
  sh,
  shows,
  space,
  status,
  take,
  usual,
} from './proxy-fixture.ts';

const it = test.skipIf(because(reason));

it('finds a route by host, wildcard and the longest path', async () => {
  const strip = { path: '/api/v1', stripPath: true };
  const acmeThumbprint = 't'.repeat(43);
  await take(
    [
      route('shop.test', 'a'),
      route('shop.test', 'b', { path: '/api' }),
      route('shop.test', 'a', strip),
      route('*.shop.test', 'b'),
      route('x.shop.test', 'a', { path: '/x' }),
    ],
    { acmeThumbprint, acmeHosts: ['shop.test'] },
  );
  expect(await names("'shop.test/{,api,api/x,apix,api/v1/x}'")).toEqual(['a', 'b', 'b', 'a', 'a']);
  expect(await names("'{x,y}.shop.test/{x,z}'")).toEqual(['a', 'b', 'b', 'b']);
  expect(await names("-H 'Host: SHOP.test.:80' shop.test")).toEqual(['a']);
  expect(await status("'{a.b.shop,other}.test'")).toBe('404 404');
  expect(await status("-H 'Host: shop.test/api' shop.test")).toMatch(/40[04]/);
  expect((await seen("'shop.test/api/v1?q=1'")).url).toBe('/?q=1');
  expect(await seen('shop.test/api/v1/x/')).toMatchObject({
    url: '/x/',
    headers: { 'x-forwarded-prefix': '/api/v1' },
  });
  expect((await seen('y.shop.test//a/../%62')).url).toBe('//a/../%62');
  expect(await curl('any.test/.well-known/skep/alive')).toBe('alive');
  expect(await curl('shop.test/.well-known/acme-challenge/to-ken')).toBe(`to-ken.${acmeThumbprint}`);
});

it('forwards the client address and passes header values through verbatim', async () => {
  const value = `it's "$HOME" %[src] 100%  \\n # if { x }`;
  const long = { name: 'x-long', value: 'x'.repeat(4_096) };
  const requestHeaders = [{ name: 'x-text', value }, { name: 'user-agent', value: '' }, long];
  await take([route('shop.test', 'a', { requestHeaders, responseHeaders: [{ name: 'x-text', value }] })], {
    proxyFrom: ['127.0.0.07'],
  });
  const claims = [
    'X-Forwarded-For',
    'X-Forwarded-Port',
    'X_Forwarded_For',
    'Forwarded',
    'X-Real-IP',
    'X_Real_IP',
  ].map((name) => `-H '${name}: lie'`);
  expect((await seen(`${claims.join(' ')} --interface 127.0.0.5 shop.test`)).headers).toEqual({
    host: 'shop.test',
    accept: '*/*',
    'x-forwarded-for': '127.0.0.5',
    'x-real-ip': '127.0.0.5',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': 'shop.test',
    'x-text': value,
    'x-long': long.value,
  });
  expect(await curl('-i shop.test')).toContain(`x-text: ${value}\r`);
  expect(await status('--haproxy-protocol --interface 127.0.0.7 shop.test')).toBe('200');
  expect(await status('--haproxy-protocol shop.test')).toBe('400');
  const balanced =
    'PROXY TCP4 192.0.2.7 192.0.2.1 5000 80\\r\\nGET / HTTP/1.0\\r\\nHost: shop.test\\r\\n\\r\\n';
  expect(
    await sh(`printf '${balanced}' | curl -s -m 30 --interface 127.0.0.7 telnet://127.0.0.1:80`),
  ).toContain('"x-forwarded-for":"192.0.2.7"');
});

it('enforces passwords and allowlists for any spelling of the path', async () => {
  const users = [{ name: 'ann', hash: await sh('openssl passwd -6 secret') }];
  await take([
    route('shop.test', 'a'),
    route('shop.test', 'a', { path: '/admin', users }),
    route('office.test', 'a', { allowFrom: ['127.0.0.4/30'] }),
  ]);
  expect(await status("'shop.test/{admin,/admin/,x/../admin,%61dmin,x/%2e%2e/admin}'")).toBe(
    '401 401 401 401 401',
  );
  expect(await status("'shop.test/{admin%2Fx,admin;a/x,admin%5cx,x/..%2Fadmin,a%2Fb;c}'")).toBe(
    '400 400 400 400 200',
  );
  expect(await status("'http://ann:{secret,wrong}@shop.test/admin'")).toBe('200 401');
  expect(await status('office.test')).toBe('403');
  expect(await status('--interface 127.0.0.5 office.test')).toBe('200');
});

it('supports exact paths, prefix paths, catch-all hosts and redirects', async () => {
  const responseHeaders = [{ name: 'set-cookie', value: 'a=gone' }];
  await take([
    route('*', 'b', { https: 'off' }),
    route('shop.test', 'a', { path: '/api*', stripPath: true }),
    route('shop.test', 'b', { path: '/api/x$' }),
    route('shop.test', 'a', { path: '/$' }),
    route('shop.test', 'a', { path: '/admin*', allowFrom: [] }),
    route('shop.test', 'a', {
      path: '/out$',
      redirect: { to: "https://x.test/it's%20%[src]" },
      responseHeaders,
    }),
    route('www.test', 'a', { redirect: { to: 'https://shop.test', keepPath: true, permanent: true } }),
  ]);
  expect(await names("'shop.test/{,x,api,apis,api/x,api/x/,api/x?q}' -o /dev/null other.test")).toEqual(
    'abaababb'.split(''),
  );
  expect((await seen('shop.test/api-docs')).url).toBe('/-docs');
  expect(await status("'shop.test/{admin.php,/admin}'")).toBe('403 403');
  const sent = (url: string) => curl(`-w '%{http_code} %header{location} %header{set-cookie}' '${url}'`);
  expect(await sent('shop.test/out')).toBe("307 https://x.test/it's%20%[src] a=gone");
  expect(await sent('www.test/a?b')).toBe('308 https://shop.test/a?b');
});

it('accepts every htpasswd hash format and limits checks of slow hashes', async () => {
  const password = 'a long pass:word, with ü and more than 16 bytes';
  const users = [
    { name: 'apr', hash: await sh(`openssl passwd -apr1 '${password}'`) },
    { name: 'short', hash: await sh('openssl passwd -apr1 -salt a/. x') },
    { name: 'sha', hash: `{SHA}${await sh(`printf %s '${password}' | openssl sha1 -binary | base64`)}` },
    {
      name: 'bcrypt',
      hash: await sh(`perl -e 'print crypt($ARGV[0], q($2b$06$abcdefghijklmnopqrstuu))' '${password}'`),
    },
  ];
  await take([route('shop.test', 'a', { users })]);
  for (const name of ['apr', 'sha', 'bcrypt']) {
    expect(await status(`-u '${name}:${password}' 'shop.test/[1-30]'`)).toMatch(/^(200 ?){30}$/);
    expect(await status(`-u '${name}:x' shop.test`)).toBe('401');
  }
  expect(await status("'http://{short:x,short:,nobody:x}@shop.test' -o /dev/null shop.test")).toBe(
    '200 401 401 401',
  );
  expect(await status("-u apr:guess 'shop.test/[1-100]'")).toContain('429');
  expect(await status(`-u 'apr:${password}' shop.test`)).toBe('200');
  await take([route('shop.test', 'a', { users: [{ name: 'apr', hash: users[1]?.hash }] })]);
  expect(await status(`-u 'apr:${password}' shop.test`)).toBe('401');
});

it('terminates TLS for a TCP route', async () => {
  const ends = { protocol: 'tcp', https: 'off', endsTls: true };
  await take(
    [
      route('shop.test', 'a'),
      route('db.shop.test', 'b', { ...ends, listen: 443 }),
      route('db.shop.test', 'a', { ...ends, listen: 8443, allowFrom: ['127.0.0.5'] }),
    ],
    await certificate('ends'),
  );
  await shows('ends');
  const { name, headers } = await seen('https://db.shop.test/');
  expect([name, headers['x-forwarded-for']]).toEqual(['b', undefined]);
  expect(await names('--interface 127.0.0.5 https://db.shop.test:8443/')).toEqual(['a']);
  expect(await curl('https://db.shop.test:8443/')).toContain('exit');
});

it('enforces body size limits, rate limits and timeouts', async () => {
  await take(
    [
      route('shop.test', 'a', { maxBodyBytes: 3 }),
      route('rate.test', 'a', { rateLimit: 2 }),
      route('slow.test', 'a', { timeoutMs: 100 }),
    ],
    await certificate('zero'),
  );
  await shows('zero');
  for (const version of ['--http1.1', '--http2']) {
    const send = (body: string) => status(`${version} ${body} https://shop.test/`);
    expect(await Promise.all(['', '-d abc', '-d abcd', '-T - < <(echo abcd)'].map(send))).toEqual([
      '200',
      '200',
      // Over HTTP/2, a curl that is still sending may only report that the stream was cancelled.
      expect.stringMatching(/^413|exit 92$/),
      expect.stringMatching(/^411|exit 92$/),
    ]);
  }
  expect(await status("'rate.test/[1-30]'")).toMatch(/^200 200 .*429/);
  expect(await curl('slow.test/silent')).toBe(
    'slow.test timed out: an instance of a did not respond in time.',
  );
});

it('serves HTTPS, HTTP/2, uploads and events, and redirects only where it has a certificate', async () => {
  await take(
    [
      route('shop.test', 'a'),
      route('w.shop.test', 'a'),
      route('both.shop.test', 'a', { https: 'both' }),
      route('new.test', 'a'),
    ],
    await certificate('one'),
  );
  await shows('one');
  expect(await status("'{shop,w.shop,both.shop,new}.test'")).toBe('308 308 200 200');
  expect(await curl("-w '%{redirect_url}' 'shop.test/a?b'")).toBe('https://shop.test/a?b');
  expect(await curl("-o /dev/null -w '%{http_version}' https://w.shop.test")).toBe('2');
  expect(await curl('https://new.test')).toBe('exit 35');
  expect(await seen('-T - https://shop.test/ < <(head -c 20000000 /dev/zero)')).toMatchObject({
    bytes: 20_000_000,
    headers: { 'x-forwarded-proto': 'https' },
  });
  expect(await sh(`head -n 1 <(exec ${curlCommand} -N https://shop.test/events); kill $!`)).toBe(
    'data: first',
  );
});

it('routes TCP by port and by SNI, alongside HTTPS', async () => {
  const tcp = (listen: number, more = {}) => ({ protocol: 'tcp', listen, ...more });
  space.spawn('openssl', [
    's_server',
    '-quiet',
    '-www',
    '-accept',
    '198.19.1.1:8443',
    '-cert',
    join(directory, 'shop.pem'),
  ]);
  const targets = [{ guid: 'a', port: 8443 }];
  const certificates = [{ name: 'shop', hosts: ['shop.test'], serial: 'one' }];
  await take(
    [
      route('shop.test', 'a'),
      route('*.db.test', 'a', tcp(443, { targets })),
      route(undefined, 'echo', tcp(81, { proxyProtocol: 'v1' })),
      route(undefined, 'b', tcp(82, { allowFrom: ['127.0.0.5'], rateLimit: 100, timeoutMs: 60_000 })),
    ],
    { certificates },
  );
  expect(await curl('https://x.db.test')).toContain('s_server');
  expect((await seen('--interface 127.0.0.5 https://shop.test')).headers['x-forwarded-for']).toBe(
    '127.0.0.5',
  );
  expect(await sh('head -n 1 </dev/tcp/127.0.0.1/81')).toMatch(/^PROXY TCP4 127.0.0.1 127.0.0.1 \d+ 81/);
  expect(await status('--interface 127.0.0.5 any.test:82')).toBe('200');
  expect(await status('any.test:82')).toMatch(/^000/);
});

it('distributes requests by weight and counts them', async () => {
  const targets = Object.entries({ a: 90, echo: 0, b: 10 }).map(([guid, weight]) => ({
    guid,
    weight,
    port: 8000,
  }));
  await take([
    { host: 'mix.test', targets },
    { host: 'none.test', targets: targets.slice(1, 2) },
  ]);
  const { a = [], b = [] } = Object.groupBy(await names("'mix.test/[1-400]'"), (name) => name);
  expect(a.length + b.length).toBe(400);
  expect(Math.abs(b.length - 45)).toBeLessThan(35);
  const [first, second] = await ask('traffic');
  expect([first, second]).toMatchObject([{ route: 'mix.test', guid: 'a', errorRate: 0 }, { guid: 'b' }]);
  expect((first?.rate ?? 0) / (second?.rate ?? 0)).toBeCloseTo(a.length / b.length);
  expect(await curl('none.test')).toBe('none.test is down: all of its targets have weight 0.');
});

it('reuses backend connections, but only briefly', async () => {
  await take([route('shop.test', 'a')]);
  const ports = (await curl("--rate 50/s 'shop.test/[1-60]'")).match(/"port":\d+/g) ?? [];
  expect(new Set(ports).size).toBeGreaterThan(2);
  expect(new Set(ports).size).toBeLessThan(50);
});

it('keeps requests and WebSockets working while routes and certificates change, even to invalid ones', async () => {
  const routes = [route('shop.test', 'a', { https: 'both' }), route('chat.test', 'b')];
  await take(routes);
  await ask('openSocket', 'chat.test');
  await ask('load', 'shop.test');
  for (const serial of ['two', 'three']) {
    await take([...routes, route(`${serial}.test`, 'b')], await certificate(serial));
    await shows(serial);
  }
  await eventually(async () => expect((await ask('state')).gaps).toEqual([]));
  const broken = await certificate('four');
  await sh('cp key shop.pem');
  await take(routes, broken);
  await eventually(async () =>
    expect((await ask('state')).troubles[0]?.reason).toMatch(/^certificate shop is not in use/),
  );
  expect((await ask('state')).gaps).toEqual([
    { certificate: 'shop', reason: expect.stringContaining('HAProxy rejected it'), isUnderWay: false },
  ]);
  const users = [{ name: 'ann', hash: '$unknown$method$of$hashing' }];
  await take([...routes, route('bad.test', 'a', { users }), route('good.test', 'b')], broken);
  expect(await status("'{bad,good}.test'")).toMatch(/^(401|503) 200/);
  await shows('three');
  expect(Object.keys(await ask('counts'))).toEqual(['a']);
  expect(await ask('traffic')).toContainEqual(expect.objectContaining({ route: 'chat.test', open: 1 }));
  expect(await ask('lastWord', 'still here')).toBe('still here');
});

it('[diego 327] keeps sticky sessions and tracks instances without a reload', async () => {
  const runs = async (...indexes: number[]) => {
    expect(await ask('services', [service('a', 1, indexes)])).toBe(true);
    await eventually(async () => expect((await ask('state')).isBehind).toBe(false));
  };
  const visits = async () => [...new Set(await names("-b jar -c jar 'shop.test/[1-6]'"))];
  for (const index of [0, 1, 2]) await ask('serve', `i${index}`, '127.0.0.9', 30_000 + index);
  await take([route('shop.test', 'a', { sticky: true })]);
  const { pid } = await ask('state');
  await runs();
  expect(await visits()).toEqual(['a']);
  await runs(1);
  await ask('load', 'shop.test');
  expect(await visits()).toEqual(['i1']);
  await runs(0, 1, 2);
  expect(await visits()).toEqual(['i1']);
  expect((await ask('traffic'))[0]?.instances?.[1]?.rate).toBeGreaterThan(0);
  await runs(2);
  expect(await visits()).toEqual(['i2']);
  await runs(0, 1, 2);
  expect((await ask('state')).pid).toBe(pid);
  await take([route('shop.test', 'a', { sticky: true }), route('more.test', 'a')]);
  expect(await visits()).toEqual(['i2']);
  expect(Object.keys(await ask('counts')).filter((name) => !name.startsWith('i'))).toEqual([]);
});

it.for([false, true])(
  'holds a request until its LRP has an address and an instance (sticky: %s)',
  async (sticky) => {
    await ask('services', usual);
    await take([route('late.test', 'late', { sticky })]);
    const { waiting } = await ask('state');
    const held = seen('-d order late.test');
    await eventually(async () => expect((await ask('state')).waiting).toBe(waiting + 1));
    expect(await ask('traffic')).toMatchObject([{ route: 'late.test', guid: 'late', open: 1 }]);
    await ask('services', [...usual, service('late', 2)]);
    expect(await held).toMatchObject({ name: sticky ? expect.any(String) : 'b', bytes: 5 });
  },
);

it('names the service that is down if no instance becomes available', async () => {
  await ask('agent', 500);
  await take([route('gone.test', 'gone')]);
  expect(await curl('gone.test')).toBe(
    'gone.test is down: no instance of gone is responding. Try again later.',
  );
  expect((await ask('traffic'))[0]?.errorRate).toBeGreaterThan(0);
});

it('restarts HAProxy if it is killed while its stats are being read', async () => {
  await take([route('shop.test', 'a')]);
  // After two responses from the same worker, the agent only requests stats from it.
  await ask('traffic');
  await ask('traffic');
  const { pid = Number.NaN } = await ask('state');
  process.kill(pid, 'SIGKILL');
  await eventually(async () => {
    await ask('traffic');
    expect((await ask('state')).pid).not.toBe(pid);
    expect(await names('shop.test')).toEqual(['a']);
  });
});

it('outlives the agent, restarts without a server and cleans up after the last route is removed', async () => {
  await take([route('shop.test', 'a')]);
  const { pid = Number.NaN } = await ask('state');
  await ask('agent', 500);
  await take([route('shop.test', 'a')]);
  expect((await ask('state')).pid).toBe(pid);
  process.kill(pid, 'SIGKILL');
  await ask('agent', 500);
  await eventually(async () => expect(await names('shop.test')).toEqual(['a']));
  await ask('take', { routes: [], certificates: [], proxyFrom: [] });
  await eventually(async () => expect(existsSync(join(directory, 'proxy'))).toBe(false));
  expect(await curl('shop.test')).toBe('exit 7');
});
