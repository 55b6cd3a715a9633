/** Tests path rewrites, forward auth and Traefik's static configuration. */
import { describe, expect, test } from 'vitest';
import { specOf } from '../../../test/kit/applications/compose-apps.ts';
import { routing, rule, service, through, web } from '../../../test/kit/traefik-labels.ts';
import { translate } from '../translate/translate.ts';

test.each([
  ['s.a.loadbalancer.server.scheme=h2c', rule, true],
  ['protocol=h2c', 'frontend.rule=Host:a.test', true],
  ['protocol=ws', 'frontend.rule=Host:a.test', undefined],
])('%s creates a route', (scheme, router, http2) => {
  const { routes, said } = web(router, scheme);
  expect([routes.map((route) => route.http2), said]).toEqual([[http2], '']);
});

describe('paths', () => {
  const regex = (from: string, to: string) => [
    `replacePathRegex.regex=${from}`,
    `replacePathRegex.replacement=${to}`,
  ];

  test.each([
    [['addPrefix.prefix=/app'], '^', '/app'],
    [['replacePath.path=/up'], '^.*', '/up'],
    [['stripPrefixRegex.regex=^/v\\d+,/old|/new'], '^(?:/v\\d+|/old|/new)', ''],
    [['stripPrefixRegex.regex[0]=/[a-z]{2,3}'], '^/[a-z]{2,3}', ''],
    [regex('^/a/(.*)', '/b/${1}0'), '^/a/(.*)', '/b/$10'],
    [regex('/a/(.*)', '/$1'), '/a/(.*)', '/$1'],
    [regex('\\A/([(])(?:x)(?P<rest>.*)\\z', '/$rest/$1'), '^/([(])(?:x)(.*)$', '/$2/$1'],
  ])('%j', (settings, from, to) =>
    expect(through(...settings)).toMatchObject({ routes: [{ rewrite: [{ from, to }] }], said: '' }),
  );

  test.each([
    [regex('-', '_'), /^8 warning .*only the first/],
    [regex('^/a|/b', '/c'), /^8 warning .*only the first/],
    [regex('^/(a)', '/$1x'), /^8 warning .*no capture group \$1x/],
    [regex('^/a', '/b$0'), /^9 refused .*groups 1 to 9/],
    [regex('^/a', '/b?c=d'), /^9 refused The new path contains \?/],
    [regex('^/[[:alpha:]]', '/'), /^8 refused The expression has unsupported syntax/],
    [['stripPrefixRegex.regex=/(a'], /^8 warning .*receive the full path/],
  ])('reports %j', (settings, said) => expect(through(...settings).said).toMatch(said));

  test('keep the order of the middlewares', () => {
    const ordered = (names: string) =>
      web(
        `${rule} && PathPrefix(\`/a\`)`,
        `r.a.middlewares=${names}`,
        'm.cut.stripprefix.prefixes=/a',
        'm.add.addprefix.prefix=/b',
      ).routes.map(({ stripPath, rewrite }) => [stripPath, rewrite?.map(({ from, to }) => `${from} ${to}`)]);
    expect(ordered('cut,add')).toEqual([[true, ['^ /b']]]);
    expect(ordered('add,cut')).toEqual([[undefined, ['^ /b', '^/a ']]]);
  });

  test("a prefix may be a part of the route's path", () =>
    expect(
      web(`${rule} && PathPrefix(\`/v1.0/api\`)`, 'r.a.middlewares=x', 'm.x.stripprefix.prefixes=/v1.0'),
    ).toMatchObject({
      routes: [
        {
          rewrite: [{ from: '^/v1\\.0', to: '' }],
          requestHeaders: [{ name: 'X-Forwarded-Prefix', value: '/v1.0' }],
        },
      ],
      said: '',
    }));
});

describe('a forward auth service', () => {
  const address = 'forwardauth.address=http://web:9091';
  const auth = service(
    'auth',
    [
      'm.sso.forwardAuth.address=http://authelia:9091/api/verify?rd=https://auth.test/',
      'm.sso.forwardAuth.trustForwardHeader=true',
      'm.sso.forwardAuth.authResponseHeaders=Remote-User, Remote-Groups',
    ],
    'container_name: authelia',
  );
  const guarded = service('web', [rule, 'r.a.middlewares=sso@docker']);
  const forwardAuth = {
    guid: 'shop_auth',
    port: 9091,
    path: '/api/verify?rd=https://auth.test/',
    headers: ['Remote-User', 'Remote-Groups'],
  };

  test('is resolved by container name, and its port is exposed', () => {
    const { reading, said } = routing(auth + guarded);
    const { routes, services } = specOf(translate(reading, new Map()));
    expect([routes, said]).toMatchObject([[{ forwardAuth }], '']);
    expect(services[0]?.lrp.expose).toMatchObject([{ port: 9091 }]);
  });

  test('resolves to the service in the stack that defines the middleware', () => {
    const namesake = '  authelia: {image: other}\n';
    const { middlewares } = routing(auth);
    expect(routing(guarded + namesake, {}, { proxy: middlewares }).routes).toMatchObject([{ forwardAuth }]);
    const stored = (value: string) => ({ proxy: { sso: { 'forwardauth.address': value } } });
    expect(routing(guarded + namesake, {}, stored('http://authelia')).routes).toMatchObject([
      { forwardAuth: { guid: 'authelia', port: 80, path: '/' } },
    ]);
    expect(routing(guarded, {}, stored('')).said).toMatch(/refused .*Run 'skep up' again/);
  });

  test('is also read from Traefik v1 labels', () =>
    expect(web('frontend.rule=Host:a.test', 'frontend.auth.forward.address=http://web:81')).toMatchObject({
      routes: [{ forwardAuth: { guid: 'shop_web', port: 81 } }],
      said: '',
    }));

  test.each([
    ['forwardauth.address=http://auth.example.com/verify'],
    ['forwardauth.address=http://localhost:9091'],
    ['forwardauth.address=http://ann:0123456789@web'],
    ['forwardauth.address=http://web:99999'],
    ['forwardauth.adress=http://web'],
    ['forwardauth.trustForwardHeader=false'],
    ['forwardauth.address=false'],
    [address, 'forwardauth.authResponseHeadersRegex=^X-'],
    [address, 'forwardauth.authResponseHeaders=Content-Length'],
    [address, 'forwardauth.forwardBody=true'],
  ])('%s %s stops the plan', (...settings) => expect(through(...settings).said).toMatch(/^\d refused /m));

  test.each([
    ['twice', [rule, 'r.a.middlewares=x,y', `m.y.${address}`], /has two/],
    [
      'an access middleware after a path rewrite',
      [rule, 'r.a.middlewares=y,x', 'm.y.addprefix.prefix=/a'],
      /list this middleware first/,
    ],
    [
      'an access middleware on an unsupported rule',
      [`${rule} && Method(\`POST\`)`, 'r.a.middlewares=x'],
      /restricts access/,
    ],
    [
      'an access middleware that overlaps an unrestricted route',
      [rule, 'r.a.middlewares=x', 'r.a.priority=99', 'r.b.rule=Host(`a.test`) && Path(`/x`)'],
      /that router restricts access/,
    ],
  ])('%s stops the plan', (_, labels, why) => {
    const refusals = web(...labels, `m.x.${address}`)
      .said.split('\n')
      .filter((line) => line.includes(' refused '));
    expect(refusals).toEqual([expect.stringMatching(why)]);
  });
});

describe("Traefik's static configuration", () => {
  /** The first flag is on line 8. */
  function flagged(flags: readonly string[], ...labels: string[]) {
    const all = ['entrypoints.web.address=:80', 'entrypoints.tls.address=:443', ...flags];
    const command = all.map((flag) => `      - --${flag}\n`).join('');
    return routing(
      `  traefik:\n    image: traefik\n    ports: ["80:80", "443:443"]\n    command:\n${command}${service('web', [rule, ...labels])}`,
    );
  }
  const [trusted, insecure] = ['trustedIPs=10.0.0.0/8,2001:db8::/32', 'insecure'].map(
    (one) => `entrypoints.tls.forwardedHeaders.${one}`,
  ) as [string, string];
  const limit = (text: string) => `entrypoints.tls.transport.respondingTimeouts.${text}`;
  const using = (...settings: string[]) => [
    'r.a.entrypoints=tls',
    'r.a.middlewares=x',
    ...settings.map((one) => `m.x.${one}`),
  ];
  const list = 'ipallowlist.sourcerange=192.168.0.0/16';

  test.each([
    [[trusted], { trustedProxies: ['10.0.0.0/8', '2001:db8::/32'] }],
    [[insecure], { trustedProxies: ['0.0.0.0/0', '::/0'] }],
    [[limit('readTimeout=30m'), limit('writeTimeout=600')], { timeoutMs: 1_800_000 }],
    [[limit('readTimeout=0')], { timeoutMs: 86_400_000 }],
  ])('%j applies to routes, including those of other stacks', (flags, fields) => {
    const { routes, said, middlewares } = flagged(flags);
    expect([routes, said]).toMatchObject([[{ https: 'both', ...fields }], '']);
    expect(routing(service('web', [rule]), {}, { proxy: middlewares }).routes).toEqual(routes);
  });

  test.each([
    [trusted, [list]],
    [insecure, [list]],
    [insecure, ['ratelimit.average=5']],
    [insecure, ['forwardauth.address=http://web']],
  ])('%s does not let a spoofed header bypass %j', (flag, settings) => {
    const { routes, said } = flagged([flag], ...using(...settings));
    expect([routes.map((route) => route.trustedProxies), said]).toEqual([
      [undefined],
      expect.stringMatching(/warning .*does not trust any proxy/),
    ]);
  });

  test('an allowlist uses the forwarded client IP only if all proxies are trusted', () => {
    const behind = (flag: string, strategy: string) =>
      flagged([flag], ...using(list, `ipallowlist.ipstrategy.${strategy}`));
    for (const strategy of ['depth=1', 'excludedips=10.0.0.0/8'])
      expect(behind(trusted, strategy)).toMatchObject({
        routes: [{ allowFrom: ['192.168.0.0/16'], trustedProxies: { length: 2 } }],
        said: '',
      });
    for (const { said } of [
      behind(insecure, 'depth=1'),
      behind(trusted, 'depth=2'),
      behind(trusted, 'excludedips=192.168.0.9'),
    ])
      expect(said).toMatch(/refused .*trustedIPs/);
  });

  test.each([
    [
      'certificatesresolvers.le.acme.dnschallenge.provider=hetzner',
      'Ask an admin to run: skep https dns hetzner < FILE',
    ],
    ['certificatesresolvers.le.acme.email=a@b.test', 'skep https set --email'],
    ['entrypoints.tls.forwardedHeaders.trustedIPs=cdn', '"cdn" is not a valid IP address'],
    ['entrypoints.tls.proxyProtocol.trustedIPs=10.0.0.1', 'skep route edge'],
    ['entrypoints.dns.address=:53/udp', 'do not support UDP'],
    [limit('readTimeout=5s'), 'no limit on total request time'],
    [limit('idleTimeout=0'), 'does not support entrypoints.tls.transport.respondingTimeouts.idleTimeout'],
    ['accesslog', 'does not write access logs'],
    ['something.new=0123456789', 'does not support something'],
  ])('warns about --%s', (flag, words) => {
    const { said } = flagged([flag]);
    expect(said).toMatch(/^8 warning [^\n]*$/);
    expect(said).toContain(words);
  });

  test('also warns about unsupported keys in a configuration file', () =>
    expect(
      routing(service('web', [rule]), { 'a.toml': '[tracing.otlp]\n[log]\nlevel = "INFO"' }).said,
    ).toMatch(/^0 warning .*does not support tracing[^\n]*$/));

  test('tls.domains is honoured where a route has that host', () => {
    const domains = ['r.a.tls.domains[0].main=a.test', 'r.a.tls.domains[0].sans=*.a.test'];
    expect(web(rule, ...domains).said).toMatch(/^8 warning .*not for \*\.a\.test.*skep https dns/);
    const { said, findings } = web(`${rule} || HostRegexp(\`^.+\\.a\\.test$\`)`, ...domains);
    expect([said, findings]).toMatchObject(['', [{ text: expect.stringContaining('skep https dns') }]]);
  });
});

describe('input that would be slow to process', () => {
  test.each([
    [`r.a.rule=${'('.repeat(4_000)}Host(\`a.test\`)${')'.repeat(4_000)}`, /too many parentheses/],
    [`r.a.rule=${'('.repeat(200_000)}`, /longer than 8192/],
    [`frontend.rule=Host:${'a.test,'.repeat(30_000)}`, /longer than 8192/],
  ])('rejects an invalid rule: %#', (label, why) => expect(web(label).said).toMatch(why));

  test('rejects or ignores an oversized regular expression', () => {
    const deep = '('.repeat(100_000);
    expect(through(`replacepathregex.regex=${deep}`).said).toMatch(/refused .*at most 256/);
    expect(through(`stripprefixregex.regex=${deep}`).said).toMatch(/warning .*longer than 256/);
    const [host, regex] = [`${'www.'.repeat(40)}test`, `^https://${'(www.)?'.repeat(40)}other`];
    expect(
      web(`r.a.rule=Host(\`${host}\`)`, 'r.a.middlewares=x', `m.x.redirectregex.regex=${regex}`).said,
    ).toMatch(/this redirect is ignored/);
  });
});

test.each([
  ['http.router.a.middlewares=sso', /^7 refused .*may be intended to restrict access/],
  ['htp.routers.a.midlewares=sso', /^7 refused .*may be intended to restrict access/],
  ['http.router.a.priority=1', /^7 warning This Traefik label is not recognized/],
  ['s.a.loadbalancer.server.scheme=grpc', /Check loadbalancer\.server\.scheme/],
  ['s.a.loadbalancer.server.url=http://a:80', /Check loadbalancer\.server\.url/],
])('reports the label %s', (label, said) => expect(web(rule, label).said).toMatch(said));

test.each([
  ['address=http://bob:pw@auth:9091/v', /^8 refused Skep routes do not send credentials[^\n]*$/],
  ['adress=http://auth:9091/v', /^8 refused .*did you mean.*address[^\n]*$/i],
])('explains the problem with forwardauth.%s', (setting, said) =>
  expect(through(`forwardauth.${setting}`).said).toMatch(said),
);

test('a forward auth address exposes its port, even if only other stacks use it', () => {
  const { reading } = routing(
    service('auth', ['m.sso.forwardauth.address=http://auth:8000/v'], 'init: true'),
  );
  expect(specOf(translate(reading, new Map())).services[0]?.lrp.expose).toEqual([
    { port: 8000, protocol: 'tcp' },
  ]);
});

test('a note says that trusted proxies come from another application', () => {
  const sso = { 'web@entrypoint': { address: ':80', trusts: '10.0.0.1' } };
  const { routes, findings } = routing(service('web', [rule]), {}, { sso });
  expect(routes[0]?.trustedProxies).toEqual(['10.0.0.1']);
  expect(findings.map(({ text }) => text)).toContainEqual(expect.stringContaining('skep down sso --forget'));
});
