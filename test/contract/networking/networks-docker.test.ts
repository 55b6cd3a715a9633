/** Tests application networks with real containers: addresses, names and ports. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { dockerNetworks } from '../../../src/agent/docker/docker-networks.ts';
import { dockerRuntime } from '../../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { startPlaces } from '../../../src/router/places.ts';
import { type Containers, docker, dockerContainers, testImage } from '../../kit/cells/docker.ts';

const range = '198.19.0.0/16';
const stop = new AbortController();
const { signal } = stop;
const tools = { clock: systemClock, log: silentLog };
const runtime = dockerRuntime(tools);
const folder = mkdtempSync(join(tmpdir(), 'skep-networks-'));
let containers: Containers;
let guests = 0;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(async () => {
  stop.abort();
  await containers.removeAll();
  const filter = `label=skep.cluster=${containers.clusterId}`;
  const names = await docker('network', 'ls', '-q', '--filter', filter);
  if (names !== '') await docker('network', 'rm', ...names.split('\n'));
  rmSync(folder, { recursive: true });
});

const networksOf = (cellId: string) =>
  dockerNetworks({ ...tools, owner: () => ({ clusterId: containers.clusterId, cellId }) });

/** Creates the address allocator for a cell with no containers. */
function placesOf(cellId: string) {
  const engine = networksOf(cellId);
  const places = startPlaces({ ...tools, engine, containers: 5, rng: systemRng, signal });
  places.holds([]);
  return {
    engine,
    places,
    choose: (application: string) =>
      places.choose({ instanceGuid: `guest-${++guests}`, application, exposed: [] }, range, { signal }),
  };
}

test('a container gets its assigned address, names and ports', async () => {
  const { engine, choose } = placesOf('cell-1');
  const { network, address } = await choose(`${containers.clusterId}.shop`);
  expect((await engine.networks({ signal })).ours).toEqual([network]);
  const resolvConf = join(folder, 'resolv.conf');
  writeFileSync(resolvConf, 'nameserver 198.19.0.1\nsearch shop.skep.internal\n');
  const place = { network: network.name, address, mac: '06:12:34:56:78:9a', resolvConf };
  const exposed = [{ containerPort: 53, hostPort: 30_001, protocol: 'udp' as const }];

  const id = await runtime.create(containers.spec(['sleep', '60'], { place, exposed }), { signal });
  const told = { network: network.name, ipAddress: address, exposed, ports: [] };
  expect(await runtime.inspect(id, { signal })).toMatchObject({ state: 'created', ...told });
  await runtime.start(id, { signal });
  expect(await runtime.inspect(id, { signal })).toMatchObject({ state: 'running', ...told });
  expect(await docker('exec', id, 'cat', '/etc/resolv.conf')).toContain('search shop.skep.internal');
  await docker('exec', id, 'sh', '-c', 'echo "# mine" >>/etc/resolv.conf');
  expect(readFileSync(resolvConf, 'utf8')).toContain('# mine');
  expect(await docker('exec', id, 'ip', 'address', 'show', 'eth0')).toContain(`inet ${address}/29`);
  expect(await docker('exec', id, 'cat', '/sys/class/net/eth0/address')).toBe(place.mac);
  expect(await engine.removeNetwork(network.name, { signal })).toBe(false);

  const second = await runtime.create(containers.spec(['sleep', '60'], { place }), { signal });
  await expect(runtime.start(second, { signal })).rejects.toMatchObject({
    code: 'ResourceConflict',
    message: expect.stringContaining('its IP address is in use by another container'),
  });
  await runtime.remove(id, { signal });
  await runtime.remove(second, { signal });
  expect(await engine.removeNetwork(network.name, { signal })).toBe(true);
  expect(await engine.removeNetwork(network.name, { signal })).toBe(true);
  expect((await engine.networks({ signal })).ours).toEqual([]);
});

test("finds no networking obstacle with this host's Docker", async () => {
  expect(await networksOf('cell-1').obstacle({ signal })).toBeUndefined();
});

test('two cells on one engine get separate networks, even for the same application', async () => {
  const application = `${containers.clusterId}.bank`;
  const [one, other] = [placesOf('cell-1'), placesOf('cell-2')];
  const first = await one.choose(application);
  const second = await other.choose(application);
  for (const field of ['name', 'subnet', 'bridge'] as const)
    expect(second.network[field]).not.toBe(first.network[field]);
  const seen = await networksOf('cell-2').networks({ signal });
  expect(seen.ours).toEqual([second.network]);
  expect(seen.others).toContainEqual({
    name: first.network.name,
    subnets: [first.network.subnet],
    bridge: first.network.bridge,
  });
  await expect(one.engine.createNetwork(second.network, { signal })).rejects.toThrow('already exists');
});

test("reads an image's exposed ports", async () => {
  const image = `${containers.clusterId}:1`;
  const id = await docker('create', testImage, 'true');
  await docker('commit', '--change', 'EXPOSE 80 53/udp 8000-8001', id, image);
  await docker('rm', id);
  const named = await runtime.exposedPorts(image, { signal });
  await docker('rmi', image);
  expect(named.map(({ port, protocol }) => `${port}/${protocol}`)).toEqual([
    '53/udp',
    '80/tcp',
    '8000/tcp',
    '8001/tcp',
  ]);
  expect(await runtime.exposedPorts(testImage, { signal })).toEqual([]);
});
