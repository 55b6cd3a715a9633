/** Tests isolation: a user scoped to `shop` tries every route, WebSocket and Compose key against other applications. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sampleOf } from '../../../test/attack/samples.ts';
import { buildService, buildShop, knowingCell } from '../../../test/kit/applications/application-world.ts';
import { translated } from '../../../test/kit/applications/compose-apps.ts';
import { attempts, ownKeys } from '../../../test/kit/applications/foreign-keys.ts';
import { type Neighbours, neighbours, pushedId } from '../../../test/kit/applications/neighbours.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import { streamRights } from '../../api/access.ts';
import { type RouteName, routes } from '../../api/endpoints.ts';
import { limitOf, socketPaths } from '../../api/paths.ts';
import { seededRng } from '../../base/core/rng.ts';
import { keyTable } from '../../compose/translate/keys.ts';
import type { CellId } from '../../model/ids.ts';
import { scheduleSchema } from '../../model/schedule.ts';
import { encode } from '../../store/core/codec.ts';
import { keyOf, presenceKey, volumeKey } from '../../store/core/keys.ts';

let world: Neighbours;
beforeAll(async () => {
  world = await neighbours();
});
afterAll(() => world.close());

const aims = ['zebra', 'shop-db', 'shop_db'].map((other) => ({
  guid: [`${other}_pg`],
  name: [other],
  domain: [other],
  subject: [`${other}_pg`],
  image: ['zebra-web:1'],
}));
const names = Object.keys(routes) as RouteName[];

/** Returns valid inputs that target the other applications. The last has only the path parameters. */
function inputsOf(name: RouteName): object[] {
  const route = routes[name] as unknown as Record<string, Parameters<typeof sampleOf>[0] | undefined>;
  const inputs = aims.map((known, seed) =>
    Object.fromEntries(
      ['params', 'query', 'body'].flatMap((part) => {
        const schema = route[part];
        return schema === undefined ? [] : [[part, sampleOf(schema, seededRng(seed), known)]];
      }),
    ),
  );
  return [...inputs, { params: inputs[0]?.['params'] }];
}

describe.each(['ci', 'eye'] as const)('every route, for the user %s', (user) => {
  // These are open to callers without a certificate.
  it.each(names.filter((name) => !['challenge', 'join', 'returnHost'].includes(name)))('%s', async (name) => {
    const before = world.revision();
    for (const input of inputsOf(name)) {
      const { code, text } = await world.ask(user, name, input);
      if (limitOf(name) === undefined) expect(code).toBe('Unauthorized');
      else if (/^\/v1\/(applications|volumes|lrps|tasks|why|schedules)\/:/.test(routes[name].path))
        expect(['Unauthorized', 'ResourceNotFound', 'InvalidRequest']).toContain(code);
      expect(code).not.toBe('Internal');
      expect(world.leaks(text, JSON.stringify(input))).toEqual([]);
    }
    expect(world.revision()).toBe(before);
  });
});

describe('--plan', () => {
  const cover = (domain: string) => ({
    route: 'coverVolume',
    params: { domain, name: 'data' },
    body: { isCovered: false },
  });
  const load = (domain: string) => ({ route: 'volumeImport', query: { domain, name: 'fresh' } });

  it.each([
    [cover, '{}'],
    [load, 'no host is accepting new workloads'],
  ] as const)('is validated for its own application only: %#', async (request, answer) => {
    const before = world.revision();
    const check = (user: 'ci' | 'eye', domain: string) =>
      world.ask(user, 'checkRequest', { body: request(domain) });

    expect((await check('ci', 'shop')).text).toContain(answer);
    expect((await check('ci', 'zebra')).code).toBe('Unauthorized');
    expect((await check('eye', 'shop')).code).toBe('Unauthorized');
    expect(world.revision()).toBe(before);
  });

  it('fails for a request that the user may not send', async () => {
    const body = { route: 'removeVolume', params: { domain: 'shop', name: 'data' } };
    expect((await world.ask('ci', 'checkRequest', { body })).code).toBe('Unauthorized');
  });
});

describe('list routes', () => {
  const lists = [
    'listLrps',
    'listApplications',
    'listVolumes',
    'listSecrets',
    'listRoutes',
    'listEvents',
  ] as const;
  it.each(lists)(
    '%s shows all applications to an admin, but only their own to a scoped user',
    async (name) => {
      expect(world.leaks((await world.ask('root', name, {})).text, '')).not.toEqual([]);
      expect((await world.ask('ci', name, {})).text).toContain('shop');
    },
  );

  it('shows which of its services use a secret', async () => {
    expect((await world.ask('ci', 'listSecrets', {})).text).toContain('"shop_web"');
  });

  it('shows the values of variables to the operator, and not to the viewer', async () => {
    expect((await world.ask('ci', 'listLrps', {})).text).toContain('own-value');
    expect((await world.ask('eye', 'listLrps', {})).text).not.toContain('own-value');
    expect((await world.ask('eye', 'getApplicationSpec', { params: { name: 'shop' } })).code).toBe(
      'Unauthorized',
    );
  });
});

describe('WebSockets', () => {
  const aim = 'application=zebra&domain=zebra&name=data&target=zebra_pg/0';
  const queries = [
    ...Object.values(socketPaths)
      .filter((path) => path !== socketPaths.push)
      .map((path) => `${path}?${aim}`),
    ...['lrps', 'tasks', 'cells'].map((kind) => `${socketPaths.watch}?kind=${kind}`),
    ...Object.keys(streamRights)
      .filter((kind) => kind !== 'logs')
      .map((kind) => `${socketPaths.streams}?kind=${kind}&target=shop_web/0`),
  ];
  it.each(queries)('refuses %s', async (query) => {
    expect((await world.open('ci', query)).code).toBe('Unauthorized');
  });

  it("responds to another application's log request as if the service did not exist", async () => {
    const [there, not] = await Promise.all(
      ['zebra_pg', 'zebra_pq'].map((guid) =>
        world.open('ci', `${socketPaths.streams}?kind=logs&target=${guid}/0`),
      ),
    );
    expect(there?.code).toBe('ResourceNotFound');
    expect(there?.text.replace('zebra_pg', 'zebra_pq')).toBe(not?.text);
  });

  it("watches only the application's instances, and rejects a push from a viewer", async () => {
    const { text } = await world.open('ci', `${socketPaths.watch}?kind=instances`);
    expect(text).toContain('shop_web/0');
    expect(world.leaks(text, '')).toEqual([]);
    expect((await world.open('eye', `${socketPaths.push}?image=web:1`)).code).toBe('Unauthorized');
  });
});

describe('every key of a Compose file', () => {
  it('is tested, confined to the application or never sent to a server', () => {
    const sent = [...keyTable].flatMap(([key, verdict]) => (typeof verdict === 'string' ? key : []));
    const isCovered = (key: string): boolean =>
      attempts.some(({ keys }) => keys.includes(key)) || ownKeys.includes(key);
    expect(sent.filter((key) => !isCovered(key))).toEqual([]);
  });

  it.each(attempts)('refuses $file', async ({ file, says }) => {
    const { spec, findings } = translated(file);
    expect(spec, JSON.stringify(findings)).toBeDefined();
    const before = world.revision();
    for (const [name, more] of [
      ['planApplication', {}],
      ['applyApplication', { basis: '' }],
      ['planRehearsal', {}],
      ['startRehearsal', {}],
    ] as const) {
      const { text } = await world.ask('ci', name, { params: { name: 'shop' }, body: { spec, ...more } });
      expect(text).toContain(says);
      expect(world.leaks(text, JSON.stringify(spec))).toEqual([]);
    }
    expect(world.revision()).toBe(before);
  });
});

describe('grants', () => {
  const params = { name: 'shop' };
  const grant = (body: object) => world.must('root', 'changeGrants', { params, body });
  const file = (lines: string) => `services: {web: {image: "web:1", ${lines}}}`;

  it('allow what an admin has granted, and also apply to rollbacks', async () => {
    const risky = file('privileged: true, ports: ["9001:80"], volumes: ["/srv/shop/a:/a"]');
    await world.up('root', risky);
    await world.up('ci', file('command: plain'));
    const back = () => world.ask('ci', 'planApplication', { params, body: { to: 2 } });
    expect((await back()).text).toContain('not been granted');
    const all = { rights: ['privileged'], ports: ['9000-9099'], hostFolders: ['/srv/shop'] };
    await grant({ add: all });
    expect((await back()).code).toBe('ok');
    await expect(world.up('ci', file('volumes: ["/srv/shop-db:/a"]'))).rejects.toThrow('not been granted');
    await grant({ remove: all });
    expect(world.state.grants.get('shop')?.value.revokedFolders).toEqual(['/srv/shop']);
    expect((await back()).code).toBe('Unauthorized');
  });

  it.each(['nonsense', 'capability', 'capability=net_admin', 'network=bridge', 'tag=', 'x*'])(
    'reject the unknown privilege %s',
    (right) => expect(grant({ add: { rights: [right] } })).rejects.toThrow(`unknown privilege ${right}`),
  );

  it('accept patterns and every privilege named in an error', async () => {
    const named = attempts.flatMap(
      ({ says }) => /^(?:privilege )?([a-z-]+=\S+|privileged|gpu)$/.exec(says)?.[1] ?? [],
    );
    expect(named.length).toBeGreaterThan(5);
    const rights = [...new Set([...named, '*', 'cap*', 'capability=NET_*', 'seccomp=unconfined'])];
    await grant({ add: { rights } });
    await grant({ remove: { rights } });
  });

  it('do not allow a port in use, and the error does not name its owner', async () => {
    await grant({ add: { ports: ['5432'] } });
    await expect(world.up('ci', file('ports: ["5432:80"]'))).rejects.toThrow(
      /^[^z]*conflicts with a resource outside[^z]*$/,
    );
    await grant({ remove: { ports: ['5432'] } });
  });

  it('scope a pushed image name to its application', async () => {
    const digestOf = async (name: string) => {
      await world.up('root', 'services: {app: {image: "mine:1"}}', name);
      return await world.digests(name);
    };
    await world.push('mine:1', 'shop');
    expect(await digestOf('shop')).toEqual({ shop_app: pushedId('mine:1') });
    expect(await digestOf('yak')).toEqual({});
    await world.up('ci', 'services: {app: {image: "mine:1", command: again}}');
  });
});

describe('a manually set secret', () => {
  const set = (name: string) =>
    world.must('root', 'setSecret', { params: { name }, body: { base64: 'YQ==' } });
  const using = (name: string) =>
    `services: {web: {image: "app:1", secrets: [a]}}\nsecrets: {a: {external: true, name: ${name}}}`;
  const schedule = (name: string) => {
    const task = { domain: 'ops', image: 'app:1', action: { kind: 'run', args: ['x'] }, secrets: [{ name }] };
    const value = scheduleSchema.parse({ ...anySchedule, name, job: { kind: 'image', task } });
    return world.put(keyOf('schedule', value), encode('schedule', value));
  };
  const anySchedule = sampleOf(scheduleSchema, seededRng(1), {}) as object;

  it.each([
    ['shop_offsite', 'a schedule of another application uses it', schedule],
    [
      'shop_idle',
      'a stopped application has used it',
      (name: string) => world.up('root', using(name), 'idle'),
    ],
    [
      'shop_eu_PW',
      'an application with a longer matching name has a user',
      () => world.addUser('eu', 'shop_eu'),
    ],
  ])('%s does not belong to the application when %s', async (name, _why, claim) => {
    await set(name);
    await claim(name);
    await expect(world.up('ci', using(name))).rejects.toThrow(`not been granted secret or file ${name}`);
  });

  it('stays with the first application to use it, even after its value changes', async () => {
    await set('shop_first');
    await world.up('ci', using('shop_first'));
    await world.must('root', 'setSecret', { params: { name: 'shop_first' }, body: { base64: 'Yg==' } });
    await schedule('shop_first');
    await expect(world.up('ci', using('shop_first'))).resolves.toBeDefined();
  });
});

describe('an import', () => {
  const refusalOf = async (name: string) =>
    (await world.open('ci', `${socketPaths.volumeImport}?domain=shop&name=${name}&cell=none`)).text;
  const withData = (text: string) => {
    const volume = buildVolume(text, 'gone');
    return world.put(volumeKey(volume), encode('volume', volume));
  };

  it('can fill a new or directory-sourced volume, but cannot replace other data', async () => {
    await withData('shop/orders');
    await withData('shop/conf');
    const spec = buildShop([buildService('web')], {
      volumes: [{ name: 'conf', fill: { folder: 'conf', digest: 'a'.repeat(64) } }],
    });
    const params = { name: 'shop' };
    const { basis } = await world.must('root', 'planApplication', { params, body: { spec } });
    await world.must('root', 'applyApplication', { params, body: { spec, basis } });
    expect(await refusalOf('orders')).toContain('not allowed to replace the data in volume shop/orders');
    for (const name of ['fresh', 'conf']) expect(await refusalOf(name)).toMatch(/host.*none/);
  });
});

describe('rehearsals', () => {
  // A rehearsal needs a cell to run on.
  beforeAll(() => world.put(presenceKey('a' as CellId), encode('presence', knowingCell('a'))));

  const start = (user: 'root' | 'ci' | 'eye', name: string) => {
    const { spec } = translated('services: {try: {image: "app:1", network_mode: none}}', {
      folderName: name,
    });
    return world.ask(user, 'startRehearsal', { params: { name }, body: { spec } });
  };

  it("are available to an application's operator, who cannot see or end those of others", async () => {
    const [own, other] = [await start('ci', 'shop'), await start('root', 'zebra')];
    expect([own.code, other.code], own.text + other.text).toEqual(['ok', 'ok']);
    const [ownId, otherId] = [own, other].map(({ text }) => JSON.parse(text).name);
    expect((await start('eye', 'shop')).code).toBe('Unauthorized');
    expect((await start('ci', 'zebra')).code).toBe('Unauthorized');
    for (const list of ['listRehearsals', 'listEvents'] as const) {
      const { text } = await world.ask('ci', list, {});
      expect(text).toContain(ownId);
      expect(world.leaks(text, '')).toEqual([]);
    }
    for (const route of ['getRehearsal', 'endRehearsal'] as const) {
      const codeOf = async (name: string, id: string) =>
        (await world.ask('ci', route, { params: { name, id } })).code;
      expect(await codeOf('zebra', otherId)).toBe('Unauthorized');
      expect(await codeOf('shop', otherId)).toBe('ResourceNotFound');
      expect(await codeOf('shop', ownId)).toBe('ok');
    }
  });

  const withKey = (name: string) =>
    translated(
      'services: {try: {image: "app:1", network_mode: none, secrets: [key]}}\nsecrets: {key: {environment: KEY}}',
      { folderName: name, shell: { KEY: 'the next password' } },
    ).spec;

  it("hide shop_db's new password from shop, although its name starts with shop_", async () => {
    const body = { spec: withKey('shop_db') };
    const { secrets } = await world.must('root', 'startRehearsal', { params: { name: 'shop_db' }, body });
    expect(secrets[0].name).toMatch(/^shop_/);
    expect(world.leaks((await world.ask('ci', 'listSecrets', {})).text, '')).toEqual([]);
    const taking = `services: {web: {image: "app:1", secrets: [a]}}\nsecrets: {a: {external: true, name: ${secrets[0].name}}}`;
    await expect(world.up('ci', taking)).rejects.toThrow('not been granted secret');
  });

  it('let a scoped user test a new password but not end a drill', async () => {
    const params = { name: 'shop' };
    const begun = await world.must('ci', 'startRehearsal', { params, body: { spec: withKey('shop') } });
    expect(begun).toMatchObject({ phase: 'copying', secrets: [{ name: `${begun.name}_0` }] });
    await world.put(keyOf('rehearsal', begun), JSON.stringify({ ...begun, purpose: 'drill' }));
    const end = (user: 'ci' | 'root') =>
      world.ask(user, 'endRehearsal', { params: { ...params, id: begun.name } });
    expect([(await end('ci')).code, (await end('root')).code]).toEqual(['Unauthorized', 'ok']);
  });
});

describe('the certificate', () => {
  it('keeps its application scope on renewal and stops working when the user is revoked', async () => {
    await world.renew('ci');
    expect(JSON.parse((await world.ask('ci', 'whoAmI', {})).text)).toMatchObject({
      roles: ['deployer'],
      application: 'shop',
    });
    await world.must('root', 'revokeUser', { params: { name: 'ci' } });
    expect(['Unauthenticated', 'Unavailable']).toContain((await world.ask('ci', 'listLrps', {})).code);
    expect((await world.ask('eye', 'listLrps', {})).code).toBe('ok');
  });
});
