/** Tests how a real HAProxy handles request paths, size limits and failures. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import {
  ask,
  certificate,
  curl,
  curlCommand,
  reason,
  route,
  seen,
  sh,
  shows,
  space,
  status,
  take,
} from './proxy-fixture.ts';

const it = test.skipIf(because(reason));
const isHaproxy3 = /version [3-9]/.test(String(spawnSync('haproxy', ['-v']).stdout));
const versions = ['--http1.1', '--http2'];

async function takeSecured(serial: string, routes: readonly object[]): Promise<void> {
  await take(routes, await certificate(serial));
  await shows(serial);
}

it('routes on the normalized path but forwards the original bytes', async () => {
  await takeSecured('paths', [
    route('shop.test', 'a'),
    route('shop.test', 'b', { path: '/other' }),
    route('shop.test', 'a', { path: '/admin', allowFrom: [] }),
    route('shop.test', 'b', { path: '/api', stripPath: true }),
  ]);
  const unchanged = {
    a: ['/a//b', '/web/https://x.test/y', '/x%20y?q=50%', '/100%.txt', '/a/./b/../%63?', '/x?/../admin'],
    b: ['//other', '/./other/%', '/x/../other?%zz', '/x/%2E%2e/%6fther//y', '/other/%2F%7e'],
  };
  const stripped = {
    '/api/a//%62/../c?%': '/a//%62/../c?%',
    '//%61pi/5%?q': '/5%?q',
    '/apix/../api/y': '/y',
  };
  for (const version of versions) {
    const visit = (path: string) => seen(`${version} 'https://shop.test${path}'`);
    for (const [name, urls] of Object.entries(unchanged))
      for (const url of urls) expect(await visit(url)).toMatchObject({ name, url });
    for (const [path, url] of Object.entries(stripped))
      expect(await visit(path)).toMatchObject({ name: 'b', url });
  }
});

it('rejects a path that an instance could interpret as a protected route', async () => {
  const users = [{ name: 'ann', hash: await sh('openssl passwd -6 secret') }];
  await take([
    route('shop.test', 'a'),
    route('shop.test', 'a', { path: '/admin', users }),
    route('shop.test', 'a', { path: '/office', allowFrom: [] }),
    route('closed.test', 'a', { users }),
    route('closed.test', 'a', { path: '/public' }),
  ]);
  const answers = {
    400: [
      'shop.test/admin/../x',
      'shop.test/%61dmin/%2e%2e/x',
      'shop.test/a/../admin//../x',
      'shop.test//host/admin',
      'shop.test/\\host/admin',
      'shop.test/admin%2F%',
      'ann:secret@shop.test/office/../admin',
      'closed.test/x/../public',
      'closed.test//public/x',
      'closed.test/%70ublic',
    ],
    401: ['shop.test/./admin', 'shop.test/%/../%61dmin?%', 'closed.test/public/../x'],
    403: ['shop.test//%6fffice/%'],
    200: ['ann:secret@shop.test/x/../admin', 'shop.test/x/admin', 'closed.test/public/https://x.test/%61'],
  };
  for (const [code, urls] of Object.entries(answers))
    for (const url of urls) expect(await status(`'http://${url}'`), url).toBe(code);
});

it.for(versions)('returns 502 without retrying when an instance drops a write (%s)', async (version) => {
  await takeSecured('die', [route('shop.test', 'a', { https: 'both' })]);
  const before = await ask('deaths');
  for (const scheme of ['http', 'https']) {
    for (const method of ['POST', 'PUT', 'PATCH', 'DELETE']) {
      // The later requests reuse both the client and the backend connection.
      const urls = `'${scheme}://shop.test/{die,a,b,die}'`;
      expect(await status(`${version} -X ${method} -d pay ${urls}`)).toBe('502 200 200 502');
    }
  }
  expect(await ask('deaths')).toBe(before + 16);
});

it.for(versions)('returns 502 when an instance drops a read (%s)', async (version) => {
  const responseHeaders = [{ name: 'x-name', value: 'edge' }];
  await takeSecured('reads', [route('shop.test', 'a', { https: 'both', responseHeaders })]);
  const before = await ask('deaths');
  const schemes = version === '--http2' ? ['https'] : ['http', 'https'];
  for (const scheme of schemes) {
    for (const method of ['-X GET', '--head', '-X OPTIONS']) {
      const urls = `'${scheme}://shop.test/{die,a,b,die,a,b,reset}'`;
      expect(await status(`${version} ${method} ${urls}`)).toBe('502 200 200 502 200 200 502');
    }
  }
  expect(await ask('deaths')).toBe(before + 9 * schemes.length);
  const visit = (paths: string) => curl(`${version} -w '%header{x-name}' 'https://shop.test/{${paths}}'`);
  const [first = ''] = (await visit('die')).split('\n');
  expect(first).toContain('an instance of a returned an invalid response');
  expect(await visit('a,die')).toContain(`${first}\nedge`);
});

it.for(versions)('returns 504 when a read on a reused connection times out (%s)', async (version) => {
  await takeSecured('slow', [route('shop.test', 'a', { timeoutMs: 1_000 })]);
  const answers = await curl(`${version} -w ' %{http_code}' 'https://shop.test/{a,silent}'`);
  expect(answers).toMatch(/did not respond in time.\n 504$/);
});

// HAProxy 2.6 keeps an aborted request open until its instance responds.
it.for(isHaproxy3 ? versions : [])('does not count a client disconnect as an error (%s)', async (version) => {
  const host = `left${versions.indexOf(version)}.shop.test`;
  await takeSecured('left', [route(host, 'b')]);
  const metrics = async (...columns: string[]) => {
    const [titles = [], ...rows] = (await ask('stats')).split('\n').map((line) => line.split(','));
    const own = rows.find(([name, server]) => name === `${host}:b:8000` && server === 'BACKEND');
    return columns.map((column) => Number(own?.[titles.indexOf(column)]));
  };
  const visitor = space.spawn('bash', [
    '--norc',
    '-c',
    `exec ${curlCommand} ${version} 'https://${host}/{a,silent}' >/dev/null`,
  ]);
  await eventually(async () => expect(await metrics('hrsp_2xx', 'scur')).toEqual([1, 1]));
  visitor.kill();
  await eventually(async () => expect(await metrics('scur', 'hrsp_5xx')).toEqual([0, 0]));
});

it.for(versions)('proxies a POST the same way on new and reused connections (%s)', async (version) => {
  await takeSecured('later', [route('shop.test', 'a')]);
  await sh('head -c 20000000 /dev/zero >upload');
  const send = `${version} --interface 127.0.0.5 -H 'Expect:' --data-binary @upload`;
  expect(await seen(`${send} -o /dev/null https://shop.test/ https://shop.test//a`)).toMatchObject({
    url: '//a',
    bytes: 20_000_000,
    headers: { host: 'shop.test', 'x-forwarded-for': '127.0.0.5', 'x-forwarded-proto': 'https' },
  });
  expect(await status(`${version} -d x 'https://shop.test/{a,early,a}'`)).toBe('200 401 200');
});

it.for(versions)('allows 64 KB of headers in both directions and reports the limit (%s)', async (version) => {
  await takeSecured('large', [route('shop.test', 'a')]);
  const cookie = (bytes: number) => `${version} -H "Cookie: a=$(printf %0${bytes}d 0)"`;
  for (const body of ['', '-d x']) {
    const { headers } = await seen(
      `${body} ${cookie(64_000)} -o /dev/null https://shop.test/ https://shop.test/`,
    );
    expect(headers['cookie']).toHaveLength(64_002);
    const answer = await curl(`${version} ${body} -D - -o /dev/null https://shop.test/cookies/16`);
    expect(answer.match(/set-cookie: a=x{4000}/g)).toHaveLength(16);
    for (const count of [21, 100]) {
      const refusal = await curl(`${version} ${body} -w ' %{http_code}' https://shop.test/cookies/${count}`);
      expect(refusal).toMatch(/64 KB.*502$/s);
    }
  }
  const many = Array.from({ length: 200 }, (_, at) => `-H 'x-${at}: 1'`).join(' ');
  expect(await status(`${version} ${many} https://shop.test/`)).toBe('200');
});

it('rejects oversized request headers and reports the limit', async () => {
  await takeSecured('larger', [route('shop.test', 'a')]);
  const send = (bytes: number) =>
    curl(`--http1.1 -H "Cookie: $(printf %0${bytes}d 0)" -w ' %{http_code}' https://shop.test/`);
  expect(await send(70_000)).toMatch(/64 KB.*431$/s);
  // HAProxy uses its own error pages when its buffer overflows. It closes with unread data, so a reset may arrive
  // first.
  expect(await send(100_000)).toMatch(/ 4(31|00)|000exit 5[56]/);
});

// Over HTTP/2, HAProxy 2.6 ends truncated streams as if they were complete.
it.for(isHaproxy3 ? versions : ['--http1.1'])(
  'never presents a truncated response as complete (%s)',
  async (version) => {
    await takeSecured('cut', [route('shop.test', 'a', { timeoutMs: 1_000 })]);
    const visits = ['', '-d x'].flatMap((body) =>
      ['pause', 'half'].map((path) => curl(`${version} ${body} https://shop.test/${path}`)),
    );
    expect(await Promise.all(visits)).toEqual(visits.map(() => expect.stringMatching(/exit (18|56|92)$/)));
  },
);

it('answers only the challenges for its own certificates', async () => {
  const acmeThumbprint = 't'.repeat(43);
  const routes = [route('shop.test', 'a'), route('mail.test', 'b', { https: 'off' }), route('own.test', 'b')];
  const path = '/.well-known/acme-challenge/token';
  const own = `token.${acmeThumbprint}`;
  await take(routes, { acmeThumbprint, acmeHosts: ['shop.test'] });
  expect(await curl(`-H 'Host: SHOP.test:80' shop.test${path}`)).toBe(own);
  for (const host of ['mail.test', 'own.test']) expect(await seen(host + path)).toMatchObject({ url: path });
  expect(await status(`other.test${path}`)).toBe('404');
});

it('returns 421 for a hostname that belongs to a TCP route', async () => {
  await takeSecured('shared', [
    route('shop.test', 'a'),
    route('*.shop.test', 'a'),
    route('db.shop.test', 'b', { protocol: 'tcp', listen: 443 }),
    route('db.test', 'b', { protocol: 'tcp', listen: 443 }),
  ]);
  const asks = (host: string) => status(`--http2 -H 'Host: ${host}' https://shop.test/`);
  const hosts = ['db.shop.test', 'db.test', 'www.shop.test', 'other.test'];
  expect(await Promise.all(hosts.map(asks))).toEqual(['421', '421', '200', '404']);
});

it('reports in-flight requests per LRP across a reload, excluding long-lived streams', async () => {
  const both = { https: 'both' };
  const routes = [
    route('shop.test', 'a', both),
    route('chat.test', 'b'),
    route('late.test', 'late'),
    route(undefined, 'echo', { protocol: 'tcp', listen: 81 }),
  ];
  await takeSecured('open', routes);
  await ask('openSocket', 'chat.test');
  const visit = (words: string) =>
    space.spawn('bash', ['--norc', '-c', `exec ${curlCommand} ${words} >/dev/null`]);
  const others = ["-H 'Accept: text/event-stream' chat.test/events", 'late.test', 'telnet://any.test:81'].map(
    visit,
  );
  const open = async () => (await ask('requests')).open;
  try {
    await eventually(async () =>
      expect((await ask('traffic')).map((row) => row.open).filter(Boolean)).toEqual([2, 1, 1]),
    );
    for (const [at, words] of ['-d pay https://shop.test/silent', 'shop.test/events'].entries()) {
      await eventually(async () => expect(await open()).toEqual([]));
      const visitor = visit(words);
      others.push(visitor);
      await eventually(async () => expect(await open()).toMatchObject([{ guid: 'a', count: 1 }]));
      await take([...routes, route(`more${at}.test`, 'b')]);
      await eventually(async () => expect((await open())[0]?.ageMs).toBeGreaterThan(0));
      visitor.kill();
    }
    await eventually(async () => expect(await open()).toEqual([]));
  } finally {
    for (const one of others) one.kill();
  }
  expect(await ask('lastWord', 'open all the time')).toBe('open all the time');
});
