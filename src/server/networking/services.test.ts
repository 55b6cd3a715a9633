/** Tests validation and notes for names and published ports, over HTTP. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell, buildDesired, type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { refusal } from '../../../test/kit/refusal.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { ListenersAnswer } from '../../api/networking/listener-shapes.ts';
import { defaultPorts } from '../../model/defaults.ts';
import type { DesiredLrp, DesiredLrpInput } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { defaultMeshPort } from '../../model/mesh.ts';
import { copyPort } from '../../model/reserved-ports.ts';
import { encode } from '../../store/core/codec.ts';
import { serviceKey } from '../../store/core/keys.ts';

let server: ApiServer;
let limits: { signal: AbortSignal };
beforeEach(async () => {
  server = await startApiServer();
  server.heldImage = null;
  limits = { signal: server.signal };
});
afterEach(() => server.close());

const seed = async (records: ClusterRecords): Promise<void> =>
  server.seed({ puts: clusterRecords(records).map(([key, value]) => ({ key, value })) });
/** Use a digest, so no cell is queried about the image. */
const image = `busybox@sha256:${'a'.repeat(64)}`;
const run = (fields: Partial<DesiredLrpInput>) =>
  server.client.call('desireLrp', { body: { guid: 'new', image, ...fields } }, limits);
const changed = (guid: string, service: DesiredLrp['service'] | null) =>
  server.client.call('updateLrp', { params: { guid: guid as ProcessGuid }, body: { service } }, limits);
const tcp = (hostPort: number) => ({ hostPort, containerPort: 80, protocol: 'tcp' as const });

/** Responds as a cell with its occupied ports, or closes without responding if `taken` is undefined. */
async function answer(
  cellId: string,
  taken: ListenersAnswer['taken'] | undefined,
  hasIpv6?: boolean,
): Promise<void> {
  const asked = await eventually(() => {
    const found = server.opened.find((one) => one.cellId === cellId);
    expect(found?.request.kind).toBe('listeners');
    return found;
  });
  if (taken === undefined) asked?.cell.close(1000, 'no answer');
  else await asked?.cell.send(packFrame('stdout', Buffer.from(JSON.stringify({ taken, hasIpv6 }))));
}

describe('refuses', () => {
  const db: Partial<DesiredLrp> = { service: { name: 'db', aliases: ['pg'], publish: [tcp(8080)] } };
  test.each<[string, Partial<DesiredLrpInput>, string]>([
    ["another service's name", { service: { name: 'db' } }, '"db" is already in use by postgres'],
    ["another service's alias", { service: { aliases: ['pg'] } }, '"pg" is already in use by postgres'],
    ['the name of an LRP with ports', { service: { name: 'edge' } }, '"edge" is already in use by edge'],
    [
      'a published port',
      { service: { publish: [tcp(8080)] } },
      'port 8080 is already in use: postgres publishes it',
    ],
    [
      'a fixed port that another LRP publishes',
      { fixedPorts: [{ hostPort: 8080, containerPort: 80 }] },
      'port 8080 is already in use: postgres publishes it',
    ],
    [
      'a port that another LRP has on its hosts',
      { service: { publish: [tcp(443)] } },
      'port 443 is already in use: edge uses it as a host port',
    ],
    [
      "a port in Skep's dynamic range",
      { service: { publish: [tcp(32_767)] } },
      'reserves ports 20000 to 32767',
    ],
    ["one of Skep's own ports", { service: { publish: [tcp(7400)] } }, 'port 7400: it is reserved'],
    ['a duplicate port', { service: { publish: [tcp(90), tcp(90)] } }, 'host port 90/tcp is specified twice'],
    [
      'a duplicate exposed port',
      { expose: [{ port: 53 }, { port: 53 }] },
      'exposed port 53/tcp is specified twice',
    ],
    ['a name with uppercase letters', { service: { name: 'Db' } }, 'may only contain lowercase letters'],
  ])('%s', async (_what, fields, message) => {
    const edge = buildDesired({ guid: 'edge', fixedPorts: [{ hostPort: 443, containerPort: 443 }] });
    await seed({ desired: [buildDesired({ guid: 'postgres', ...db }), edge] });
    expect((await refusal(run(fields))).message).toContain(message);
    expect(server.replica.state.desired.has('new' as ProcessGuid)).toBe(false);
  });

  test("a port in Skep's dynamic range can still be published on 127.0.0.1", async () => {
    await run({ service: { publish: [{ ...tcp(27_017), hostOnly: true }] } });
    expect(server.replica.state.desired.has('new' as ProcessGuid)).toBe(true);
  });

  const inShop = { domain: 'shop', service: { name: 'web', aliases: ['api.eu'], nameInstances: true } };
  const inEu = { domain: 'eu.shop', ports: [80] };
  test.each<[string, Partial<DesiredLrp> & { guid: string }, Partial<DesiredLrpInput>]>([
    ['api.eu.shop', { guid: 'api' as ProcessGuid, ...inEu }, inShop],
    ['api.eu.shop', { guid: 'web' as ProcessGuid, ...inShop }, { guid: 'api', ...inEu }],
    [
      'tasks.web.shop',
      { guid: 'web' as ProcessGuid, ...inShop },
      { domain: 'web.shop', service: { name: 'tasks' } },
    ],
  ])('the name %s when another application uses it', async (name, other, fields) => {
    await seed({ desired: [buildDesired(other)] });
    expect((await refusal(run(fields))).message).toContain(
      `${name}.skep.internal is already in use by ${other.guid} in`,
    );
  });

  test('an explicit name that is invalid in DNS, but only warns about a derived one', async () => {
    const domain = 'a'.repeat(70);
    expect((await refusal(run({ domain, service: { name: 'db' } }))).message).toContain(
      'is not a valid DNS name',
    );
    expect((await run({ domain, ports: [80] })).notes).toContainEqual(
      expect.stringContaining('new has no DNS name'),
    );
  });

  test.each([{ name: 'db' }, { publish: [tcp(80)] }])(
    'all but one of the concurrent requests for %j',
    async (service) => {
      // Hold the commits until all three requests have passed validation.
      const commit = server.bbs.commit.bind(server.bbs);
      const spy = vi.spyOn(server.bbs, 'commit');
      const together = Promise.withResolvers<void>();
      spy.mockImplementation(async (...args) => {
        if (spy.mock.calls.length === 3) together.resolve();
        await together.promise;
        return commit(...args);
      });
      const asked = ['a', 'b', 'c'].map((guid) => run({ guid, service }));
      const refused = (await Promise.allSettled(asked)).filter(({ status }) => status === 'rejected');
      expect(refused).toMatchObject(Array(2).fill({ reason: { code: 'ResourceExists' } }));
    },
  );

  test('a fixed port that Swarm publishes, checking only Swarm hosts', async () => {
    const knows = ['services'];
    await seed({ cells: [buildCell('a', { knows }), buildCell('b', { knows, swarm: { memoryMb: 0 } })] });
    const fixedPorts = [79, 80].map((port) => ({ hostPort: port, containerPort: port }));
    const refused = refusal(run({ fixedPorts }));
    await answer('b', [
      { port: 79, protocol: 'tcp', program: 'nginx (pid 812)' },
      { port: 80, protocol: 'tcp', program: 'the Swarm service web', isSwarm: true },
    ]);
    expect((await refused).message).toBe('host port 80 is already in use by the Swarm service web on b');
  });

  test('a port that a process listens on, naming the process', async () => {
    await seed({ cells: ['a', 'b'].map((id) => buildCell(id, { knows: ['services'] })) });
    const refused = refusal(run({ service: { publish: [tcp(80)] } }));
    await answer('a', []);
    await answer('b', [{ port: 80, protocol: 'tcp', program: 'nginx (pid 812)' }]);
    expect(await refused).toMatchObject({
      code: 'ResourceExists',
      message: 'cannot publish port 80: already in use by nginx (pid 812) on b',
    });
  });
});

test("allows a name used in another application, as a renamed LRP's guid or by a removed LRP", async () => {
  const removed = buildDesired({ guid: 'gone', removedAt: 1, service: { name: 'old', publish: [tcp(81)] } });
  await seed({ desired: [buildDesired({ guid: 'db', service: { name: 'pg' } }), removed] });
  await run({ guid: 'a', domain: 'shop', service: { name: 'pg' } });
  await run({ guid: 'b', service: { name: 'db', aliases: ['old'], publish: [tcp(81)] } });
  expect(server.replica.state.desired.size).toBe(4);
});

test('adds a note when no host can serve a published port', async () => {
  await seed({ cells: [buildCell('a')] });
  const { notes } = await run({ service: { publish: [tcp(80)] } });
  expect(notes).toEqual([expect.stringContaining('service networking is not available on any host')]);
  expect(server.opened).toEqual([]);
  expect((await run({ guid: 'open', ports: [80] })).notes).toBeUndefined();
});

test('adds a note when a cell does not respond to the port check', async () => {
  await seed({ cells: [buildCell('a', { knows: ['services'] })] });
  const done = run({ service: { publish: [tcp(80)] } });
  await answer('a', undefined);
  expect((await done).notes).toEqual(['could not check whether port 80 is in use on a']);
});

test.each([...Object.values(defaultPorts), defaultMeshPort, copyPort])(
  "Skep's port %i cannot be published",
  async (port) => {
    await expect(run({ service: { publish: [tcp(port)] } })).rejects.toMatchObject({
      code: 'InvalidRequest',
    });
  },
);

test('a service that already publishes a reserved port can still be changed', async () => {
  const publish = [tcp(copyPort)];
  await seed({ desired: [buildDesired({ guid: 'old', service: { publish } })] });
  await changed('old', { publish, aliases: ['legacy'] });
  expect(server.replica.state.desired.get('old' as ProcessGuid)?.value.service?.aliases).toEqual(['legacy']);
});

test('publishing a port on a host with IPv6 warns that it is IPv4 only', async () => {
  await seed({ cells: [buildCell('a', { knows: ['services'] })] });
  const done = run({ service: { publish: [tcp(8080)] } });
  await answer('a', [], true);
  expect((await done).notes).toEqual([expect.stringMatching(/IPv4 only.*8080.*IPv6/)]);
});

test('changes names and published ports without creating a new definition', async () => {
  await seed({
    desired: [
      buildDesired({ service: { name: 'db', publish: [tcp(80)] } }),
      buildDesired({ guid: 'other', service: { name: 'pg' } }),
    ],
    cells: [buildCell('a')],
  });
  expect((await refusal(changed('web', { name: 'pg' }))).message).toContain('"pg" is already in use');
  // The cells are asked about new ports only.
  const { desired } = await changed('web', { name: 'sql', publish: [tcp(80)] });
  expect(desired).toMatchObject({ generation: 1, service: { name: 'sql', publish: [tcp(80)] } });
  expect(server.opened).toEqual([]);
  expect((await changed('web', null)).desired.service).toBeUndefined();
});

test('the service IP range can change only while there are no services', async () => {
  const set = (serviceRange: string) =>
    server.client.call('updateSettings', { body: { serviceRange } }, limits);
  expect((await set('10.66.0.0/16')).settings.serviceRange).toBe('10.66.0.0/16');
  expect(await refusal(set('8.8.0.0/16'))).toMatchObject({ field: 'serviceRange' });
  const guid = 'web' as ProcessGuid;
  const service = encode('service', { v: 1, guid, address: '10.66.1.0' });
  await server.seed({ puts: [{ key: serviceKey(guid), value: service }] });
  await set('10.66.0.0/16');
  expect(await refusal(set('10.67.0.0/16'))).toMatchObject({
    code: 'InvalidStateTransition',
    message: 'cannot change the service IP range 10.66.0.0/16, because web has an address in it',
  });
});
