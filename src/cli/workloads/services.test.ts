/** Tests the networking flags of `skep run`. */
import { expect, test } from 'vitest';
import { buildActual, buildCell } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { domainKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const { skep } = fixture;
const run = (...flags: string[]) => skep(['run', 'db', 'busybox', '-d', ...flags]);
const update = (...flags: string[]) => skep(['update', 'db', '-y', ...flags]);
const desired = () => fixture.api.replica.state.desired.get('db' as ProcessGuid)?.value;

test('each flag sets its field', async () => {
  const names = ['--service', 'pg', '--alias', 'sql', '--alias', 'main', '--name-instances'];
  const ports = ['-p', '80', '-p', '8080:80', '-p', '127.0.0.1:9090:90', '--allow-from', '10.0.0.0/8'];
  const reach = ['--expose', '53/udp', '--may-reach', 'mail', '--egress', 'none'];
  expect(await run(...names, ...ports, ...reach)).toMatchObject({ code: 0 });
  expect(desired()).toMatchObject({
    domain: 'default',
    ports: [80],
    expose: [{ port: 53, protocol: 'udp' }],
    service: {
      name: 'pg',
      aliases: ['sql', 'main'],
      nameInstances: true,
      publish: [
        { hostPort: 8080, containerPort: 80, protocol: 'tcp', allowFrom: ['10.0.0.0/8'] },
        { hostPort: 9090, containerPort: 90, protocol: 'tcp', hostOnly: true },
      ],
      mayReach: ['mail'],
      egress: [],
    },
  });
});

test('--app creates the application but leaves an externally managed one unchanged', async () => {
  const name = 'cf';
  await fixture.api.seed({
    puts: [{ key: domainKey(name), value: encode('domain', { v: 1, name, ttlSeconds: 60, updatedAt: 1 }) }],
  });
  await run('--app', 'shop');
  expect(desired()).toMatchObject({ domain: 'shop' });
  await skep(['run', 'web', 'busybox', '-d', '--app', name]);
  const { domains } = fixture.api.replica.state;
  expect([...domains.values()].map(({ value }) => [value.name, value.ttlSeconds])).toEqual([
    ['cf', 60],
    ['shop', 0],
  ]);
});

test.each([
  [['--allow-from', '10.0.0.0/8', '-p', '80'], '--allow-from requires a published port'],
  [['-p', '8080:80', '--allow-from', 'lan'], '--allow-from: must be an IPv4 address or range such as'],
  [['--service', 'My DB'], '--service: may only contain lowercase letters'],
  [
    ['--egress', 'icmp:10.0.0.0/8:80'],
    '--egress: ports can only be specified when the protocol is tcp or udp',
  ],
])('rejects %j', async (flags, message) => {
  expect(await run(...flags)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
});

test('--allow-from accepts a comma-separated list', async () => {
  expect(await run('-p', '8080:80', '--allow-from', '10.0.0.1, 10.1.0.0/16')).toMatchObject({ code: 0 });
  expect(desired()).toMatchObject({ service: { publish: [{ allowFrom: ['10.0.0.1', '10.1.0.0/16'] }] } });
});

test('updates names and published ports without replacing instances', async () => {
  await run('-p', '80', '--alias', 'sql');
  await fixture.seed({
    cells: [buildCell('c-1')],
    actual: [buildActual({ guid: 'db', state: 'RUNNING', cellId: 'c-1', routable: true })],
  });
  const { code, err } = await update('--service', 'pg', '--egress', 'none');
  expect(err).toContain('service name default → pg');
  expect(err).toContain('no instances would be replaced');
  expect(code).toBe(0);
  expect(desired()).toMatchObject({
    generation: 1,
    ports: [80],
    service: { name: 'pg', aliases: ['sql'], egress: [] },
  });
  expect((await update('--no-service', '--no-alias', '--no-egress')).code).toBe(0);
  expect(desired()?.service).toBeUndefined();
  const { out } = await update('--expose', '5432', '--plan');
  expect(out).toContain('exposed ports none → 5432');
  expect(out).toContain('would be replaced');
  expect((await skep(['events'])).out).toContain('names and published ports changed');
});
