import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { specOf, translated, whatRuns } from '../../../test/kit/applications/compose-apps.ts';
import { hash, routing, rule, service, through, users, web } from '../../../test/kit/traefik-labels.ts';
import { imagePort, routeName } from '../../model/route.ts';
import { exportApplication } from '../export/export.ts';
import { translate } from '../translate/translate.ts';

describe('rules', () => {
  test.each([
    ['Host(`A.test`,`b.test`)', 'a.test b.test'],
    [
      '(Host("a.test") || Host(`b.test`)) && (Path(`/`) || PathPrefix(`/x/`))',
      'a.test/$ a.test/x b.test/$ b.test/x',
    ],
    ['Host(`a.test`) || Host(`b.test`) && PathPrefix(`/x`)', 'a.test b.test/x*'],
    ['Host(`Büro.test`) || HostRegexp(`^.+\\.büro\\.test$`)', 'xn--bro-hoa.test *.xn--bro-hoa.test'],
    ['PathPrefix(`/`) && PathPrefix(`/x`)', '*/x*'],
    ['HostRegexp(`{sub:[a-z]+}.a.test`) || HostRegexp(`^.+\\.b\\.test$`)', '*.a.test *.b.test'],
  ])('%s', (text, names) =>
    expect(web(`r.a.rule=${text}`)).toMatchObject({ names: names.split(' '), said: '' }),
  );

  test.each([
    ['Host(`a.test)', /^6 refused .*a backtick is missing/],
    ['Host(a.test)', /^6 refused .*in backticks/],
    ["Host('a.test')", /^6 refused .*in backticks/],
    ['Host(`a.test`) PathPrefix(`/x`)', /expected && or \|\|/],
    ['Host(``)', /refused .*not a valid hostname/],
    ['Host(`a.test/ü`)', /refused .*not a valid hostname/],
    ['Hots(`a.test`)', /refused .*matcher Hots/],
    ['Host(`a.test`) && ClientIP(`10.0.0.0/8`)', /warning Cannot convert.*ClientIP/],
    ['Host(`a.test`) && !Path(`/admin`)', /warning Cannot convert.*negation/],
    ['Path(`/{id:[0-9]+}`)', /warning .*not patterns/],
  ])('%s creates no route', (text, said) => {
    expect(web(`r.a.rule=${text}`)).toMatchObject({ names: [], said: expect.stringMatching(said) });
  });

  test('any rule text produces routes or a finding', () => {
    const pieces = fc.constantFrom(
      'Host(',
      'Path(',
      'HostRegexp(',
      '`a.test`',
      '`/x`',
      '`',
      '(',
      ')',
      '&&',
      '||',
      '!',
      ',',
      '"',
    );
    const property = fc.property(fc.array(pieces, { maxLength: 8 }), (all) => {
      const { names, said } = web(`r.a.rule=${all.join('')}`);
      expect(names.length > 0 || said !== '').toBe(true);
    });
    fc.assert(property, { seed: 19, numRuns: 150 });
  });
});

describe('middlewares', () => {
  test.each<[string[], object]>([
    [
      [`basicAuth.users=ann:${hash}`, 'basicauth.removeHeader=true'],
      { users, https: 'redirect', requestHeaders: [{ name: 'Authorization', value: '' }] },
    ],
    [
      ['ipAllowList.sourceRange[0]=10.0.0.1', 'ipallowlist.sourcerange[1]=10.1.0.0/16'],
      { allowFrom: ['10.0.0.1', '10.1.0.0/16'] },
    ],
    [['headers.customRequestHeaders.X-Env=prod'], { requestHeaders: [{ name: 'X-Env', value: 'prod' }] }],
    [
      ['headers.stsSeconds=60', 'headers.stsPreload=true'],
      { responseHeaders: [{ name: 'Strict-Transport-Security', value: 'max-age=60; preload' }] },
    ],
    [
      ['headers.customFrameOptionsValue=SAMEORIGIN', 'headers.frameDeny=true'],
      { responseHeaders: [{ name: 'X-Frame-Options', value: 'SAMEORIGIN' }] },
    ],
    [['ratelimit.average=600', 'ratelimit.period=1m'], { rateLimit: 10 }],
    [['buffering.maxRequestBodyBytes=100'], { maxBodyBytes: 100 }],
    [
      [
        'redirectregex.regex=^https?://(?:www\\.)?a\\.test/(.*)',
        'redirectregex.replacement=https://b.test/${1}',
        'redirectregex.permanent=true',
      ],
      { redirect: { to: 'https://b.test', keepPath: true, permanent: true } },
    ],
  ])('%j', (settings, route) => expect(through(...settings)).toMatchObject({ routes: [route], said: '' }));

  test.each([
    'forwardauth.address=https://auth',
    'digestauth.users=a:b:c',
    'plugin.bouncer.key=0123456789',
    'addprefix.prefix=/a b',
    'basicauth.usersfile=/users',
    'basicauth.users=ann:0123456789abcdef',
    `basicauth.users=ann:$2y$15$${'0123456789'.repeat(5)}abc`,
    'ipallowlist.sourcerange=10.0.0.0/33',
    'ipallowlist.ipstrategy.depth=1',
    'headers.allowedhosts=a.test',
    'basicauht.users=x',
  ])('%s stops the plan', (setting) => expect(through(setting).said).toMatch(/^8 refused /m));

  test.each([
    'compress=true',
    'headers.accessControlAllowOriginList=*',
    'redirectregex.regex=^.*/(a|b)$',
    'ipallowlist.sourcerange=::1',
  ])('warns about %s', (setting) => {
    expect(through(setting)).toMatchObject({
      names: ['a.test'],
      said: expect.stringMatching(/^8 warning [^\n]*$/),
    });
  });

  test('an allowlist that admits everyone restricts nothing', () => {
    const { routes, said } = through('ipallowlist.sourcerange=0.0.0.0/0,::/0');
    expect([routes.map(({ allowFrom }) => allowFrom), said]).toEqual([
      [through('compress=true').routes[0]?.allowFrom],
      '',
    ]);
  });

  test('a prefix that only some requests have gets a route of its own', () => {
    expect(through('stripprefix.prefixes=/x').routes.map(({ path, stripPath }) => [path, stripPath])).toEqual(
      [
        ['', undefined],
        ['/x*', true],
      ],
    );
  });

  test('an unconvertible protected router stops the plan, since a broader route would get its requests', () => {
    const { said } = web(
      rule,
      'r.b.rule=Host(`a.test`) && Method(`POST`)',
      'r.b.middlewares=x',
      `m.x.basicauth.users=ann:${hash}`,
    );
    expect(said).toMatch(/^7 refused This Traefik router restricts access/);
  });

  test('a mistyped setting of a router stops the plan', () =>
    expect(web(rule, 'r.a.middleware=x').said).toMatch(/^7 refused/));
});

describe('definitions from other files', () => {
  const named = service('web', [rule, 'r.a.middlewares=safe@file']);
  const yaml = `http:\n  middlewares:\n    safe:\n      chain:\n        middlewares: [auth, safe]\n    auth:\n      basicAuth:\n        users:\n          - "ann:${hash}"\n`;
  const toml = `[http.middlewares.safe.basicAuth]\nusers = ["ann:${hash}"]\n`;

  test('are found in YAML, TOML and other applications', () => {
    const found = { routes: [{ users }], said: '' };
    expect(routing(named).said).toMatch(/^7 refused Middleware safe@file is not defined/);
    expect(routing(named, { 'dynamic.toml': toml })).toMatchObject(found);
    expect(routing(named, { 'dynamic.TOML': toml, 'empty.toml': '' })).toMatchObject({ ...found, said: '' });
    const first = routing(named, { 'dynamic.yml': yaml });
    expect(first).toMatchObject(found);
    expect(routing(named, {}, { proxy: first.middlewares })).toMatchObject(found);
    const other = { 'safe@file': { compress: 'true' } };
    expect(routing(named, {}, { proxy: first.middlewares, other }).said).toMatch(
      /refused .*application proxy and application other/,
    );
  });

  test('rejects a malformed file and reports the line', () => {
    expect(routing(named, { 'a.toml': `\n${toml.replace('"]', ']')}` }).said).toMatch(
      /^3 refused Invalid TOML/,
    );
    expect(routing(named, { 'a.yml': `${yaml}    b: {{ env "B" }}` }).said).toMatch(
      /^10 refused .*templates/,
    );
  });

  test('takes ports, TLS and middlewares from entry points', () => {
    const statics =
      'entryPoints:\n  ssh: {address: ":2222"}\n  public:\n    address: ":443"\n    http: {tls: {}, middlewares: [safe@file]}\n  vpn: {address: "10.0.0.1:443"}';
    const files = { 'traefik.yml': statics, 'dynamic.toml': toml };
    const labels = [
      rule,
      'tcp.routers.t.rule=HostSNI(`*`)',
      'tcp.routers.t.entrypoints=ssh',
      'tcp.services.t.loadbalancer.server.port=22',
    ];
    const { routes, said, middlewares } = routing(service('web', labels), files);
    expect([routes, said]).toMatchObject([
      [
        { https: 'redirect', users },
        { listen: 2222, targets: [{ port: 22 }] },
      ],
      '',
    ]);
    expect(routing(service('web', labels), {}, { proxy: middlewares }).routes).toEqual(routes);
    expect(routing(service('web', [rule, 'r.a.entrypoints=vpn']), files).said).toMatch(
      /refused .*only on 10.0.0.1/,
    );
    expect(web(rule, 'r.a.entrypoints=vpn').said).toMatch(
      /^7 refused Traefik entry point vpn is not defined/,
    );
  });

  test('TLS options that request client certificates stop the plan', () => {
    const files = { 'a.toml': '[tls.options.default.clientAuth]\ncaFiles = ["ca.pem"]' };
    expect(routing(service('web', [rule, 'r.a.tls=true']), files).said).toMatch(
      /refused .*request client certificates/,
    );
    expect(web(rule, 'r.a.tls.options=strict@file').said).toMatch(/^7 refused/);
  });
});

describe('routers for the same requests', () => {
  const two = (first: string[], second: string[]) => routing(service('web', first) + service('api', second));

  test('are rejected with both line numbers', () => {
    expect(two([rule], ['r.b.rule=Host(`a.test`)']).said).toMatch(
      /^11 refused .*compose.yml:6 both match a.test/,
    );
  });

  test('are resolved by priority', () => {
    const { routes, said } = two([rule], ['r.b.rule=Host(`a.test`)', 'r.b.priority=99']);
    expect([routes, said]).toMatchObject([
      [{ targets: [{ guid: 'shop_api' }] }],
      expect.stringMatching(/^6 warning/),
    ]);
  });

  test('share the traffic if they use the same Traefik service', () => {
    const labels = [rule, 's.both.loadbalancer.server.port=80'];
    const { reading, said } = two(labels, labels);
    expect([translate(reading, new Map()).spec?.routes, said]).toMatchObject([
      [{ targets: [{ guid: 'shop_web' }, { guid: 'shop_api' }] }],
      '',
    ]);
  });

  test('never bypass basic auth because of route ordering', () => {
    const guarded = [rule, 'r.a.middlewares=x', `m.x.basicauth.users=ann:${hash}`];
    const open = 'r.b.rule=Host(`a.test`) && PathPrefix(`/x`)';
    expect(two(guarded, [open]).said).toBe('');
    expect(two([...guarded, 'r.a.priority=99'], [open]).said).toMatch(
      /refused .*that router restricts access/,
    );
    expect(
      two([...guarded, 'r.a.tls=true'], ['r.b.rule=Host(`a.test`)', 'r.b.entrypoints=web']).routes,
    ).toMatchObject([{ users, https: 'redirect' }]);
  });

  test.each([
    [['r.a.entrypoints=web'], 'off'],
    [['r.a.entrypoints=web,websecure'], 'both'],
    [['r.a.tls=true', 'r.b.rule=Host(`a.test`)'], 'both'],
    [['r.a.tls=true', 'r.b.rule=Host(`a.test`)', 'r.b.middlewares=https-redirect@file'], 'redirect'],
  ])('%j produce a single route', (labels, https) =>
    expect(web(rule, ...labels)).toMatchObject({ routes: [{ https }], said: '' }),
  );
});

test('converts v1 segments, stripped paths, allowlists and headers', () => {
  const { routes, said } = web(
    'frontend.rule=Host:a.test',
    'port=81',
    'frontend.whiteList.sourceRange=10.0.0.0/8',
    'admin.frontend.rule=Host:b.test; PathPrefixStrip:/admin',
    `admin.frontend.auth.basic=ann:${hash}`,
    'admin.frontend.headers.customResponseHeaders=X-A:1||X-B:2',
  );
  const inherited = { allowFrom: ['10.0.0.0/8'], targets: [{ port: 81 }] };
  expect(said).toBe('');
  expect(routes).toMatchObject([
    { host: 'a.test', ...inherited },
    {
      host: 'b.test',
      path: '/admin*',
      stripPath: true,
      users,
      responseHeaders: [{ name: 'X-A' }, { name: 'X-B' }],
      ...inherited,
    },
  ]);
  expect(web('frontend.rule=Host:a.test', 'frontend.auth.forward.address=https://a').said).toMatch(
    /^7 refused/,
  );
});

test('defaults to the lowest port and never invents a hostname or port', () => {
  expect(web(rule).routes).toMatchObject([{ targets: [{ port: 80 }] }]);
  expect(web(rule, 'enable=false').names).toEqual([]);
  expect(web('enable=true')).toMatchObject({ names: [], said: expect.stringMatching(/No router points/) });
  expect(
    specOf(translated(`services: {web: {image: a, labels: ['traefik.http.routers.a.rule=Host("a.test")']}}`))
      .routes,
  ).toMatchObject([{ targets: [{ port: imagePort }] }]);
  expect(routing(service('web', [rule], 'network_mode: host'))).toMatchObject({
    names: [],
    said: expect.stringMatching(/no label specifies the port/),
  });
});

describe('a Traefik service in the file', () => {
  const flags = '[--providers.docker.exposedByDefault=false, --entrypoints.db.address, ":5000"]';
  const own = service(
    'traefik',
    ['enable=true', 'm.p.plugin.bouncer.key=0123456789'],
    `command: ${flags}\n    ports: ["5432:5000"]`,
  );
  const labels = ['tcp.routers.t.rule=HostSNI(`db.test`)', 'tcp.routers.t.tls.passthrough=true'];

  test('is left out, and its published port stays', () => {
    const { reading, middlewares } = routing(
      own + service('db', ['enable=true', ...labels], 'expose: [5432]\n    depends_on: [traefik]'),
    );
    expect(translate(reading, new Map()).spec).toMatchObject({
      services: [{ name: 'db', dependsOn: [] }],
      routes: [{ host: 'db.test', listen: 5432 }],
      middlewares,
    });
    expect(JSON.stringify(middlewares)).not.toContain('0123456789');
  });

  test('decides whether labels need traefik.enable', () => {
    expect(routing(own + service('db', labels))).toMatchObject({
      names: [],
      said: expect.stringMatching(/require traefik.enable=true/),
    });
  });

  test('requires its configuration files to be passed with -f', () => {
    expect(
      routing(service('traefik', ['enable=true'], 'volumes: [./a.yml:/etc/traefik/traefik.yml]')).said,
    ).toMatch(/refused .*with -f/);
  });
});

test('an export keeps routes and middlewares', () => {
  const labels = [
    'r.a.rule=Host(`a.test`) && (Path(`/`) || PathPrefix(`/x`))',
    'r.a.middlewares=x,y',
    `m.x.basicauth.users=ann:${hash}`,
    'm.y.redirectregex.regex=.*',
    'm.y.redirectregex.replacement=https://b.test/',
    'r.b.rule=PathPrefix(`/any/`)',
  ];
  const spec = specOf(translate(web(...labels).reading, new Map()));
  expect(spec.routes.map(routeName)).toEqual(['a.test/$', 'a.test/x*', '*/any']);
  expect(whatRuns(specOf(translated(exportApplication(spec))))).toEqual(whatRuns(spec));
});
