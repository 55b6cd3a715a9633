import type Docker from 'dockerode';
import { describe, expect, test } from 'vitest';
import type { ContainerSpec } from '../runtime.ts';
import { createOptions, type EngineAbility } from './container-spec.ts';
import { containerFrom, identityOf } from './container-view.ts';

const plain: ContainerSpec = {
  identity: { clusterId: 'c', cellId: 'cell.1', kind: 'lrp', guid: 'web', index: 2, instanceGuid: 'abc' },
  image: 'nginx:1.27',
  args: [],
  env: [],
  dir: undefined,
  user: undefined,
  memoryMb: 128,
  diskMb: 512,
  cpuWeight: 100,
  cpuMilli: 0,
  maxPids: 1_024,
  privileged: false,
  ports: [],
  hostAddress: '127.0.0.1',
};
const ability: EngineAbility = { cpus: 4, canLimitDisk: false };
const hostConfig = (changes: Partial<ContainerSpec>, can: Partial<EngineAbility> = {}) =>
  createOptions({ ...plain, ...changes }, { ...ability, ...can }).HostConfig!;

describe('identity', () => {
  test('round-trips through the labels', () => {
    expect(identityOf(createOptions(plain, ability).Labels!)).toEqual(plain.identity);
  });

  test("cannot be overridden by the workload's labels", () => {
    const labels = { team: 'blue', 'skep.guid': 'other', 'skep.definition': 'x' };
    const options = createOptions({ ...plain, labels }, ability);
    expect(options.Labels).toMatchObject({ team: 'blue' });
    expect(identityOf(options.Labels!)).toEqual(plain.identity);
  });

  test('can include the definition', () => {
    const identity = { ...plain.identity, definition: 'e1/1' };
    expect(identityOf(createOptions({ ...plain, identity }, ability).Labels!)).toEqual(identity);
  });

  test.each(['skep.cluster', 'skep.cell', 'skep.kind', 'skep.guid', 'skep.index', 'skep.instance'])(
    'is undefined without %s',
    (label) => {
      const labels = createOptions(plain, ability).Labels!;
      expect(identityOf({ ...labels, [label]: undefined })).toBeUndefined();
      expect(identityOf({ ...labels, [label]: '' })).toBeUndefined();
    },
  );

  test.each([
    ['skep.kind', 'pod'],
    ['skep.index', '-1'],
    ['skep.index', '1.5'],
  ])('is undefined with %s=%s', (label, value) => {
    expect(identityOf({ ...createOptions(plain, ability).Labels, [label]: value })).toBeUndefined();
  });

  test('determines the container name', () => {
    expect(createOptions(plain, ability).name).toBe('skep-web-2-abc');
  });
});

describe('limits', () => {
  test('[diego 195-196] 0 means no limit', () => {
    const limits = hostConfig({ memoryMb: 0, maxPids: 0, cpuMilli: 0, diskMb: 0 }, { canLimitDisk: true });
    for (const name of ['Memory', 'MemorySwap', 'NanoCpus', 'StorageOpt']) {
      expect(limits).not.toHaveProperty(name);
    }
    // Set explicitly, because Podman would otherwise apply its own limit.
    expect(limits).toMatchObject({ PidsLimit: 0 });
  });

  test('a memory limit allows no swap', () => {
    expect(hostConfig({ memoryMb: 2 })).toMatchObject({ Memory: 2_097_152, MemorySwap: 2_097_152 });
  });

  test.each([
    [100, 1_024],
    [50, 512],
    [1, 10],
  ])('converts a CPU weight of %i to %i shares', (cpuWeight, shares) => {
    expect(hostConfig({ cpuWeight }).CpuShares).toBe(shares);
  });

  test.each([
    [250, 250_000_000],
    [1, 10_000_000],
    [9_000, 4_000_000_000],
  ])("converts %i millicores to a quota of %i, clamped to the engine's range", (cpuMilli, nano) => {
    expect(hostConfig({ cpuMilli }).NanoCpus).toBe(nano);
  });

  test('[diego 189, 196] sets a disk limit only if the engine supports it', () => {
    expect(hostConfig({ diskMb: 512 }, { canLimitDisk: true }).StorageOpt).toEqual({ size: '512M' });
    expect(hostConfig({ diskMb: 512 }, { canLimitDisk: false })).not.toHaveProperty('StorageOpt');
  });
});

describe('rights', () => {
  test('are dropped by default', () => {
    const rights = hostConfig({});
    expect(rights.CapDrop).toEqual(['ALL']);
    expect(rights.CapAdd).not.toEqual(expect.arrayContaining(['NET_RAW']));
    expect(rights.SecurityOpt).toEqual(['no-new-privileges']);
    expect(rights).not.toHaveProperty('Privileged');
  });

  test('are all granted to a privileged container', () => {
    const rights = hostConfig({ privileged: true });
    expect(rights.Privileged).toBe(true);
    expect(rights).not.toHaveProperty('CapDrop');
    expect(rights).not.toHaveProperty('SecurityOpt');
  });
});

test('ports are exposed and bound on the host address', () => {
  const ports = [
    { containerPort: 80, hostPort: 20_000 },
    { containerPort: 443, hostPort: 20_001 },
  ];
  const options = createOptions({ ...plain, ports, hostAddress: '10.0.0.1' }, ability);
  expect(options.ExposedPorts).toEqual({ '80/tcp': {}, '443/tcp': {} });
  expect(options.HostConfig?.PortBindings).toEqual({
    '80/tcp': [{ HostIp: '10.0.0.1', HostPort: '20000' }],
    '443/tcp': [{ HostIp: '10.0.0.1', HostPort: '20001' }],
  });
});

test("uses the image's command if none is given", () => {
  expect(createOptions(plain, ability)).not.toHaveProperty('Cmd');
  expect(createOptions({ ...plain, args: ['a', 'b'] }, ability).Cmd).toEqual(['a', 'b']);
});

test('[diego 8] the last value of a duplicate environment variable wins', () => {
  const env = [
    { name: 'A', value: '1' },
    { name: 'B', value: '2' },
    { name: 'A', value: '3=x' },
  ];
  expect(createOptions({ ...plain, env }, ability).Env).toEqual(['A=3=x', 'B=2']);
});

test("uses the engine's default OCI runtime unless one is specified", () => {
  expect(hostConfig({})).not.toHaveProperty('Runtime');
  expect(hostConfig({ runtime: 'runsc' }).Runtime).toBe('runsc');
});

describe('network attachment', () => {
  const place = { network: 'skep-shop', address: '198.19.128.7', resolvConf: '/var/lib/skep/resolv/shop' };

  test('sets the MAC address in the field that each Docker version expects, and in a label', () => {
    const mac = '06:00:00:00:00:01';
    const bound = { ...plain, identity: { ...plain.identity, mac }, place: { ...place, mac } };
    const on = (name: string) => createOptions(bound, { ...ability, name });
    expect(on('docker 20.10.24').MacAddress).toBe(mac);
    const { MacAddress, NetworkingConfig, Labels } = on('docker 29.0.1');
    expect(MacAddress).toBeUndefined();
    expect(NetworkingConfig?.EndpointsConfig?.[place.network]).toMatchObject({ MacAddress: mac });
    expect(identityOf(Labels ?? {})?.mac).toBe(mac);
  });

  test('sets the network, a fixed address and a resolv.conf mount', () => {
    const options = createOptions({ ...plain, place }, ability);
    expect(options.HostConfig).toMatchObject({
      NetworkMode: 'skep-shop',
      Binds: ['/var/lib/skep/resolv/shop:/etc/resolv.conf:rw,z'],
    });
    expect(options.NetworkingConfig).toEqual({
      EndpointsConfig: { 'skep-shop': { IPAMConfig: { IPv4Address: '198.19.128.7' } } },
    });
  });

  test("sets the embedded DNS server's upstreams and overrides the host's DNS options", () => {
    const { HostConfig } = createOptions(
      { ...plain, place: { ...place, nameServers: ['198.19.0.1'] } },
      ability,
    );
    expect(HostConfig).toMatchObject({ Dns: ['198.19.0.1'], DnsOptions: ['attempts:3'] });
  });

  test("mounts resolv.conf read-only with a read-only root, and prefers a user's own mount", () => {
    const bindsOf = (more: Partial<ContainerSpec>) =>
      createOptions({ ...plain, place, ...more }, ability).HostConfig?.Binds;
    expect(bindsOf({ options: { readOnly: true } })).toEqual([`${place.resolvConf}:/etc/resolv.conf:ro,z`]);
    expect(bindsOf({ files: [{ source: '/own', target: '/etc/resolv.conf' }] })).toEqual([
      '/own:/etc/resolv.conf:ro,z',
    ]);
  });

  test('sets no network options without service networking', () => {
    const { HostConfig, ...options } = createOptions(plain, ability);
    for (const name of ['NetworkMode', 'Binds']) expect(HostConfig).not.toHaveProperty(name);
    expect(options).not.toHaveProperty('NetworkingConfig');
    expect(Object.keys(options.Labels!)).not.toEqual(
      expect.arrayContaining([expect.stringMatching(/exposed|application/)]),
    );
  });

  test('stores exposed ports in labels for the next agent', () => {
    const exposed = [
      { containerPort: 80, hostPort: 30_001, protocol: 'tcp' as const },
      { containerPort: 53, hostPort: 30_002, protocol: 'udp' as const },
    ];
    const identity = { ...plain.identity, application: 'shop' };
    const { Labels, HostConfig } = createOptions({ ...plain, identity, place, exposed }, ability);
    expect(Labels).toMatchObject({ 'skep.application': 'shop', 'skep.exposed': '30001:80/tcp 30002:53/udp' });
    expect(HostConfig?.PortBindings).toEqual({});
    const info = {
      Id: 'f00',
      State: { Status: 'created', StartedAt: '', FinishedAt: '' },
      Config: { Labels },
      HostConfig,
      NetworkSettings: {
        Networks: { 'skep-shop': { IPAddress: '', IPAMConfig: { IPv4Address: '198.19.128.7' } } },
      },
    } as unknown as Docker.ContainerInspectInfo;
    expect(containerFrom(info, identityOf(Labels!)!)).toMatchObject({
      identity,
      network: 'skep-shop',
      ipAddress: '198.19.128.7',
      exposed,
    });
  });
});

test('binds a published UDP port as UDP', () => {
  const ports = [{ containerPort: 53, hostPort: 20_000, protocol: 'udp' as const }];
  const { ExposedPorts, HostConfig } = createOptions({ ...plain, ports }, ability);
  expect([ExposedPorts, Object.keys(HostConfig?.PortBindings as object)]).toEqual([
    { '53/udp': {} },
    ['53/udp'],
  ]);
});

describe('GPU and device options', () => {
  const devices = ['GPU-a', 'GPU-b'].map((id) => ({ name: 'gpu', id, shares: 1, files: [] }));

  test('requests exactly the chosen GPUs from Docker, overriding the environment', () => {
    const env = [{ name: 'NVIDIA_VISIBLE_DEVICES', value: 'all' }];
    expect(createOptions({ ...plain, devices, env }, ability)).toMatchObject({
      Env: ['NVIDIA_VISIBLE_DEVICES=GPU-a,GPU-b'],
      HostConfig: {
        Devices: [],
        DeviceRequests: [{ Driver: 'nvidia', DeviceIDs: ['GPU-a', 'GPU-b'], Capabilities: [['gpu']] }],
      },
    });
  });

  test('requests GPUs from Podman by CDI name', () => {
    expect(
      createOptions({ ...plain, devices }, { ...ability, name: 'podman 5.4.2' }).HostConfig,
    ).toMatchObject({
      Devices: [],
      DeviceRequests: [{ Driver: 'cdi', DeviceIDs: ['nvidia.com/gpu=GPU-a', 'nvidia.com/gpu=GPU-b'] }],
    });
  });

  test('renames clashing device files and deduplicates shared ones', () => {
    const sticks = ['/dev/a', '/dev/b', '/dev/a'].map((path) => ({
      name: 'z-wave',
      id: path,
      shares: 2,
      files: [{ path, containerPath: '/dev/z', gid: 20 }],
    }));
    expect(createOptions({ ...plain, devices: sticks }, ability)).toMatchObject({
      Env: ['SKEP_DEVICE_Z_WAVE=/dev/z /dev/z.1'],
      HostConfig: {
        GroupAdd: ['20'],
        Devices: [{ PathOnHost: '/dev/a' }, { PathOnHost: '/dev/b', PathInContainer: '/dev/z.1' }],
      },
    });
  });
});

test('a capability is dropped from the default, and from ALL', () => {
  const { CapAdd } = hostConfig({ options: { capDrop: ['KILL'] } });
  expect(CapAdd).toContain('CHOWN');
  expect(CapAdd).not.toContain('KILL');
  expect(hostConfig({ options: { capAdd: ['ALL'], capDrop: ['KILL'] } })).toMatchObject({
    CapAdd: ['ALL'],
    CapDrop: ['KILL'],
  });
});
