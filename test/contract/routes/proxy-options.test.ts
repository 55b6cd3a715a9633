/** HTTP/2 to instances, trusted proxies, rewrites and login services, with a real HAProxy. */
import { describe, expect, test } from 'vitest';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import {
  ask,
  certificate,
  curl,
  reason,
  route,
  seen,
  service,
  sh,
  shows,
  status,
  take,
  usual,
} from './proxy-fixture.ts';

const it = test.skipIf(because(reason));
const versions = ['--http1.1', '--http2'];

async function takeSecured(serial: string, routes: readonly object[]): Promise<void> {
  await take(routes, await certificate(serial));
  await shows(serial);
  await eventually(async () => expect((await ask('state')).gaps).toEqual([]));
}

it('proxies bidirectional gRPC streams, including status and trailers', async () => {
  await ask('serveGrpc', '198.19.1.4');
  await ask('services', [...usual, service('talk', 4)]);
  await takeSecured('grpc', [
    route('shop.test', 'a'),
    route('shop.test', 'talk', { path: '/test.Talk', http2: true, https: 'both' }),
    route('old.shop.test', 'talk'),
  ]);
  const words = ['one', 'x'.repeat(300_000), 'three'];
  const heard = words.map((word) => word.toUpperCase());
  for (const isTls of [true, false]) {
    expect(await ask('chat', 'shop.test', isTls, words)).toMatchObject({ heard, code: 'OK', last: ['word'] });
    const failed = { heard: ['ONE'], code: 'NOT_FOUND', details: 'no such word' };
    expect(await ask('chat', 'shop.test', isTls, ['one', 'fail'])).toMatchObject(failed);
    // This is a trailers-only response, with the status in its headers.
    expect(await ask('chat', 'shop.test', isTls, ['fail'])).toMatchObject({ ...failed, heard: [] });
  }
  expect((await ask('chat', 'old.shop.test', true, ['one'])).heard).toEqual([]);
  // The gRPC server rejects non-gRPC requests, so a 415 shows that the HTTP/1.1 client reached it.
  expect(await status('--http1.1 https://shop.test/test.Talk/Chat')).toBe('415');
});

describe('behind a trusted proxy', () => {
  const trustedProxies = ['127.0.0.2', '10.5.0.0/16', '2001:db8:1::/48'];
  const from = (peer: number, chain: string, scheme = 'https'): string =>
    `--interface 127.0.0.${peer} -H 'X-Forwarded-For: ${chain}' -H 'X-Forwarded-Proto: ${scheme}' -H 'X-Real-IP: 6.6.6.6'`;

  it('uses the last untrusted address as the client address', async () => {
    await takeSecured('trust', [
      route('shop.test', 'a', { trustedProxies, https: 'both' }),
      route('plain.shop.test', 'a', { https: 'both' }),
    ]);
    const told = async (words: string) => {
      const { headers } = await seen(words);
      expect(headers['x-real-ip']).toBe(headers['x-forwarded-for']);
      return `${headers['x-forwarded-for']} ${headers['x-forwarded-proto']}`;
    };
    const chains = {
      '7.7.7.7': '7.7.7.7',
      '6.6.6.6, 7.7.7.7': '7.7.7.7',
      '6.6.6.6, 7.7.7.7, 2001:db8:1::9,10.5.0.1': '7.7.7.7',
      '2001:db8:2::7': '2001:db8:2::7',
      '", 7.7.7.7': '7.7.7.7',
      '6.6.6.6, "\\, 7.7.7.7, 10.5.0.1': '7.7.7.7',
      '6.6.6.6, 2002:a05:1::1': '2002:a05:1::1',
      '6.6.6.6, unknown': '127.0.0.2',
      '6.6.6.6, unknown, 10.5.0.1': '10.5.0.1',
    };
    for (const [chain, visitor] of Object.entries(chains))
      expect(await told(`${from(2, chain)} http://shop.test/`), chain).toBe(`${visitor} https`);
    expect(await told(`${from(2, '7.7.7.7')} --http2 -d a=1 https://shop.test/`)).toBe('7.7.7.7 https');
    expect(await told(`${from(3, '7.7.7.7')} --http2 -d a=1 https://shop.test/`)).toBe('127.0.0.3 https');
    const twoLines = `${from(2, '6.6.6.6', 'http')} -H 'X-Forwarded-For: 7.7.7.7'`;
    expect(await told(`${twoLines} https://shop.test/`)).toBe('7.7.7.7 http');
    expect(await told(`${from(3, '7.7.7.7')} http://shop.test/`)).toBe('127.0.0.3 http');
    expect(await told(`${from(2, '7.7.7.7')} http://plain.shop.test/`)).toBe('127.0.0.2 http');
  });

  it('the allowlist rejects unidentified clients and lookalike IPv6 addresses', async () => {
    const allowFrom = ['127.0.0.0/24', '7.7.7.7'];
    await takeSecured('inner', [route('shop.test', 'a', { trustedProxies, allowFrom })]);
    for (const chain of ['", 8.8.8.8', 'unknown', '7.7.7.7, "', '2002:707:707::1', '::7.7.7.7'])
      expect(await status(`${from(2, chain)} https://shop.test/`), chain).toBe('403');
    for (const chain of ['", 7.7.7.7', '::ffff:7.7.7.7', 'junk, 127.0.0.9'])
      expect(await status(`${from(2, chain)} https://shop.test/`), chain).toBe('200');
    expect(await status('--interface 127.0.0.2 https://shop.test/')).toBe('200');
    expect(await status(`${from(3, 'unknown')} https://shop.test/`)).toBe('200');
  });

  it('applies redirects, the allowlist and rate limits to the forwarded client on each request', async () => {
    await takeSecured('guards', [
      route('shop.test', 'a', { trustedProxies, allowFrom: ['7.7.7.0/24'] }),
      route('rate.shop.test', 'a', { trustedProxies, rateLimit: 2 }),
    ]);
    expect(await status(`${from(2, '7.7.7.7')} http://shop.test/`)).toBe('200');
    expect(await status(`${from(2, '7.7.7.7', 'http')} http://shop.test/`)).toBe('308');
    expect(await status(`${from(3, '7.7.7.7')} https://shop.test/`)).toBe('403');
    expect(await status(`${from(3, '7.7.7.7')} http://rate.shop.test/`)).toBe('308');
    const next = "--next -sk --noproxy '*' --connect-to ::127.0.0.1:";
    const onOneConnection = (version: string, host: string, chains: readonly string[]) =>
      curl(
        chains
          .map(
            (one) =>
              `${version} ${from(2, one)} -o /dev/null -w '%{http_code}/%{num_connects} ' https://${host}/`,
          )
          .join(` ${next} `),
      );
    for (const version of versions) {
      const chains = ['7.7.7.7', '8.8.8.8', 'none', '7.7.7.8'];
      expect(await onOneConnection(version, 'shop.test', chains)).toBe('200/1 403/0 403/0 200/0');
    }
    const many = Array.from({ length: 20 }, (_, at) => `9.9.9.${at}`);
    expect(await onOneConnection('', 'rate.shop.test', many)).not.toContain('429');
    expect(await onOneConnection('', 'rate.shop.test', many.fill('9.9.8.8'))).toContain('429');
  });
});

describe('path rewrites', () => {
  const rewriting = (host: string, from: string, to: string) =>
    route(`${host}.shop.test`, 'a', { rewrite: [{ from, to }] });

  it('changes the first match in the path, and nothing else', async () => {
    const cases = [
      ['^/old/(.*)', '/new/$1', '/old/a%2Fb//c?x=/old/%', '/new/a%2Fb//c?x=/old/%'],
      ['^/old/(.*)', '/new/$1', '//other', '//other'],
      ['^/api', '', '/api?q', '/?q'],
      ['^/api/', '', '/api/x', '/x'],
      ['^', '/app', '/x', '/app/x'],
      ['\\.php$|/+v(\\d)', '/$10', '/a//v2/b.php', '/a/20/b.php'],
      ['(?i)^/U/([\\w-.]+)/([^/]{2,3})$', '/$2/$1', '/u/a-b.c/de', '/de/a-b.c'],
      [`^/(['"#%,\\\\]|\\$\\{PATH\\}|[}{])+`, "/%25'&(a),b", `/'%,"/z`, "/%25'&(a),b/z"],
    ] as const;
    await takeSecured('rewrite', [
      ...cases.map(([from, to], at) => rewriting(`r${at}`, from, to)),
      route('shop.test', 'a', {
        path: '/api',
        stripPath: true,
        rewrite: [
          { from: '^/a', to: '/b' },
          { from: '^/b', to: '/c' },
        ],
      }),
    ]);
    for (const version of versions) {
      for (const [at, [from, , sent, wanted]] of cases.entries()) {
        const url = `'https://r${at}.shop.test${sent.replaceAll("'", "'\\''")}'`;
        expect((await seen(`${version} ${url}`)).url, from).toBe(wanted);
      }
      expect((await seen(`${version} https://shop.test//%61pi/a/x`)).url).toBe('/c/x');
    }
  });

  it('rejects a path that is too expensive to match or would escape its target', async () => {
    await takeSecured('slow', [
      route('shop.test', 'a'),
      rewriting('nested', '^/(a+)+$', '/b'),
      rewriting('many', '(.*)(.*)(.*)(.*)(.*)(.*)[xy]', '/b'),
      rewriting('grows', '^/(.*)', `/${'$1'.repeat(120)}`),
      rewriting('public', '^/([^/]+)/(.*)\\.txt$', '/public/$1/$2'),
    ]);
    const { pid } = await ask('state');
    const long = 'a'.repeat(4_000);
    for (const host of ['nested', 'many'])
      expect(await curl(`https://${host}.shop.test/${long}b`)).toContain('too complex');
    expect((await seen('https://nested.shop.test/aaa')).url).toBe('/b');
    expect((await seen(`https://public.shop.test/x/${long}.txt`)).url).toBe(`/public/x/${long}`);
    expect((await seen(`https://public.shop.test/x/${long}`)).url).toBe(`/x/${long}`);
    expect(await status(`https://public.shop.test/${long}${long}`)).toBe('414');
    expect(await status(`https://grows.shop.test/${'a'.repeat(50)}`)).toBe('414');
    expect(await status(`https://grows.shop.test/${long}`)).toBe('500');
    for (const path of ['../s.txt', '%2e%2E/s.txt', 'x/..%2f..%2fs.txt', 'x/...txt'])
      expect(await status(`https://public.shop.test/${path}`), path).toBe('400');
    expect((await ask('state')).pid).toBe(pid);
  });
});

it('rejects a path that traverses upwards once its prefix is stripped', async () => {
  await takeSecured('strip', [route('shop.test', 'a', { path: '/pub*', stripPath: true })]);
  for (const path of ['pub../a', 'pub..', 'pub%2e%2e/a', 'pub..%2fa'])
    expect(await status(`https://shop.test/${path}`), path).toBe('400');
  expect((await seen('https://shop.test/pub..a/b')).url).toBe('/..a/b');
});

describe('forward authentication', () => {
  const path = "/check?rd=%2F&a='$b'";
  const forwardAuth = { guid: 'login', port: 9091, path, headers: ['Remote-User', 'Remote-Groups'] };
  const routes = [
    route('shop.test', 'a'),
    route('shop.test', 'a', { path: '/admin', stripPath: true, forwardAuth }),
    route('b.shop.test', 'b'),
    route('quick.shop.test', 'a', { forwardAuth, timeoutMs: 1_000 }),
    route('away.shop.test', 'a', { forwardAuth: { guid: 'gone', port: 9091 }, timeoutMs: 1_000 }),
  ];
  const forged = "-H 'Remote-User: root' -H 'remote_user: root' -H 'X-Original-URL: https://open.test/'";
  const as = (cookie: string, host = 'shop.test'): string => `-H 'Cookie: ${cookie}' https://${host}/admin/x`;

  it("receives the request without its body, and its headers replace the client's", async () => {
    await ask('serveLogin', '198.19.1.5');
    await takeSecured('login', routes);
    await ask('services', [...usual, service('login', 5)]);
    await eventually(async () => expect(await status(as('ann', 'quick.shop.test'))).toBe('200'));
    await sh('head -c 300000 /dev/zero | tr "\\0" x >body');
    for (const version of versions) {
      await ask('questions');
      const lies = `${forged} -H 'X-Forwarded-Uri: /' -H 'X-Skep-Login: x' -H 'Authorization: Basic eA=='`;
      const got = await seen(`${version} ${lies} --data-binary @body ${as('ann')}?q=%20`);
      expect(got).toMatchObject({ url: '/x?q=%20', bytes: 300_000 });
      expect(got.headers).toMatchObject({ 'remote-user': 'ann', 'remote-groups': 'a, b', cookie: 'ann' });
      expect(JSON.stringify(got.headers)).not.toMatch(/root|x-other/);
      const headers = {
        'x-forwarded-method': 'POST',
        'x-forwarded-proto': 'https',
        'x-forwarded-host': 'shop.test',
        'x-forwarded-uri': '/admin/x?q=%20',
        'x-forwarded-for': '127.0.0.1',
        authorization: 'Basic eA==',
        cookie: 'ann',
      };
      const questions = await ask('questions');
      expect(questions).toMatchObject([{ method: 'GET', url: path, headers }]);
      expect(JSON.stringify(questions)).not.toMatch(/open.test|content-length|x-skep/);
      expect(JSON.stringify(await seen(`${version} ${forged} ${as('nameless')}`))).not.toContain('root');
      const token = await seen(`${version} -H Expect: --data-binary @body ${as('token')}`);
      expect(token.headers['remote-user']).toHaveLength(7_000);
      expect(await status(`${version} -H 'X-Big: ${'x'.repeat(40_000)}' ${as('nameless')}`)).toBe('200');
      for (const cookie of ['hints', 'closes']) expect(await status(`${version} ${as(cookie)}`)).toBe('200');
    }
  });

  it("strips forged headers on the same LRP's unauthenticated routes", async () => {
    expect(JSON.stringify(await seen(`${forged} https://shop.test/`))).not.toContain('root');
    expect((await seen(`${forged} https://b.shop.test/`)).headers['remote-user']).toBe('root');
  });

  it('prevents clients from marking its headers as hop-by-hop', async () => {
    const told = async (words: string) =>
      (await seen(`--http1.1 ${words} ${as('ann')}`)).headers['connection'];
    expect(await told("-H 'Connection: Remote-User'")).toBeUndefined();
    expect(await told("-H 'Connection: X-Real-IP, Upgrade'")).toBeOneOf(['upgrade', undefined]);
  });

  it('has its response passed to the client when it denies access', async () => {
    for (const version of versions) {
      const sent = await curl(`${version} -i -d a=1 https://shop.test/admin`);
      expect(sent).toMatch(/^HTTP\S+ 302/);
      for (const line of ['location: https://login.test/?rd=%2F', 'set-cookie: a=1', 'set-cookie: b=2'])
        expect(sent).toContain(line);
      expect(await curl(`${version} -w ' %{http_code} %{content_type}' ${as('bob')}`)).toBe(
        '<p>not you</p> 403 text/html',
      );
      expect(await status(`${version} -I ${as('bob')}`)).toBe('403');
    }
  });

  it('cannot be bypassed with another spelling of the path or host', async () => {
    for (const spelled of ['//admin', '/%61dmin', '/admin%2Fx', '/admin;a/x', '/x/../admin', '/admin/../x'])
      expect(await status(`'https://shop.test${spelled}'`), spelled).toMatch(/302|400/);
    expect(await status('-H "Cookie: ann" https://quick.shop.test/open/../x')).toBe('400');
    await ask('questions');
    await curl(`--http1.1 -H 'Host: Shop.Test.:443' ${as('ann')}`);
    expect(await ask('questions')).toMatchObject([{ headers: { 'x-forwarded-host': 'shop.test:443' } }]);
  });

  it.each([
    ['is slow', 'silent slowHead slowBody slowRest', /did not respond in time\.\s+504$/],
    [
      'sends an invalid response',
      'nonsense nothing status999 switches halfHead halfBody halfChunks',
      /is unavailable.*502$/s,
    ],
    [
      'sends an endless response',
      'endlessHead endlessBody endlessRest endlessHints',
      /is unavailable.*50[24]$/s,
    ],
  ])('denies access when it %s', async (_what, cookies, refusal) => {
    const visit = async (cookie: string) =>
      expect(await curl(`-w '%{http_code}' ${as(cookie, 'quick.shop.test')}`), cookie).toMatch(refusal);
    await Promise.all(cookies.split(' ').map(visit));
    expect(await status(as('ann'))).toBe('200');
  });

  it('denies access when it is down', async () => {
    expect(await curl(`-w '%{http_code}' ${as('ann', 'away.shop.test')}`)).toMatch(
      /its authentication service gone is not responding\.\s+503$/,
    );
  });

  it('has its in-flight requests tracked separately', async () => {
    const waiting = curl(`-m 4 ${as('silent')}`).catch(() => undefined);
    await eventually(async () => expect((await ask('requests')).open).toMatchObject([{ guid: 'login' }]));
    await waiting;
  });

  it('keeps working while the agent is stopped', async () => {
    await ask('endAgent');
    expect([await status(as('ann')), await status(as('bob'))]).toEqual(['200', '403']);
  });
});
