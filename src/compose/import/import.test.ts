import { expect, test } from 'vitest';
import { fileItem, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer, oldService, oldTask } from '../../../test/kit/applications/old-swarm.ts';
import { importProject } from './docker.ts';
import { importStack, type SwarmFacts, secretsOf } from './swarm.ts';

const awkward = ['a$b', '${HOME}', '$$', 'no', '0755', '“x” #y: z', 'two\nlines\t', ' ', '\u001b[2J', ''];
const environment = Object.fromEntries(awkward.map((value, at) => [`V${at}`, value]));
const Env = Object.entries(environment).map((pair) => pair.join('='));

const db = oldService(
  'db',
  {
    Env,
    Args: ['sh', '-c', 'echo $PATH'],
    Mounts: [{ Type: 'volume', Source: '{{.Service.Name}}-{{.Task.Slot}}', Target: '/data' }],
    Secrets: [{ SecretID: 's1', SecretName: 'pw', File: { Name: 'pw', UID: '9', GID: '0', Mode: 0o400 } }],
    Configs: [{ ConfigID: 'c1', ConfigName: 'shop_conf', File: { Name: '/etc/conf', Mode: 0o444 } }],
    ...({ Privileges: { SELinuxContext: { Disable: true } } } as object),
  },
  {
    EndpointSpec: { Mode: 'dnsrr', Ports: [{ TargetPort: 80, PublishedPort: 81, PublishMode: 'host' }] },
    TaskTemplate: {
      Networks: [{ Target: 'n1', Aliases: ['db', 'sql'] }],
      Placement: { Constraints: ['node.id==b', 'node.labels.disk==fast'] },
    },
  },
);
const facts: SwarmFacts = {
  services: [db],
  tasks: [oldTask(db, 'x'), oldTask(db, 'b')],
  nodes: [{ ID: 'b', Spec: { Labels: { disk: 'fast' } } }],
  networks: [{ Id: 'n1', Name: 'public', Driver: 'overlay' }],
  configs: [{ ID: 'c1', Spec: { Name: 'shop_conf', Data: 'eA==' } }],
  volumes: [],
  cells: [{ cellId: 'host-b', hostname: 'b.example.com', nodeId: 'b' }],
};

test('imports a Swarm stack faithfully and notes what was omitted', () => {
  const { text, notes, others, externalNetworks } = importStack(facts, 'shop');
  expect(readingOf(readTexts(text)).project.services['db']).toMatchObject({
    environment,
    command: ['sh', '-c', 'echo $PATH'],
  });
  const spec = specOf(translated(text, { disk: { 'shop.configs/shop_conf': fileItem('x') } }));
  expect(spec.volumes).toMatchObject([{ name: 'db', adopt: 'shop_db-{{.Task.Slot}}' }]);
  expect(spec.services[0]?.lrp).toMatchObject({
    mounts: [{ volume: 'db', each: true }],
    secrets: [{ name: 'pw', path: '/run/secrets/pw', uid: 9, mode: '0400' }],
    networks: [{ name: 'public', aliases: ['sql'] }],
    fixedPorts: [{ containerPort: 80, hostPort: 81 }],
    placement: { constraints: ['node.hostname == host-b', 'node.labels.disk==fast'] },
  });
  expect(spec.services[0]?.lrp.completes).toBeUndefined();
  expect([others, externalNetworks]).toEqual([
    [{ path: 'shop.configs/shop_conf', base64: 'eA==' }],
    ['public'],
  ]);
  expect(notes).toEqual([
    expect.stringContaining('db: Privileges was omitted'),
    expect.stringContaining('skep host label host-b disk=fast'),
  ]);
});

test('a secret is read only from a container on a cell', () => {
  expect(secretsOf(facts, ['shop'])).toEqual([
    { name: 'pw', holders: [{ cellId: 'host-b', container: 'shop_db-on-b', secret: 's1' }] },
  ]);
});

test('imports a container without its image defaults, and with its anonymous volume', () => {
  const image = {
    Env: ['PATH=/bin'],
    Cmd: ['serve'],
    Entrypoint: ['/init'],
    ExposedPorts: { '80/tcp': {} },
    Labels: { a: 'b' },
  };
  const containers = [
    oldContainer('web', {
      Config: { ...image, Env: [...image.Env, ...Env] },
      HostConfig: {
        RestartPolicy: { Name: 'always' },
        PortBindings: { '80/tcp': [{ HostPort: '8080' }] },
        ...({ ShmSize: 2 ** 26, Runtime: 'runc', BlkioWeight: 10, CapAdd: ['NET_ADMIN'] } as object),
      },
      Mounts: [{ Type: 'volume', Name: 'f00d', Source: '/var/lib/docker/x', Destination: '/data', RW: true }],
    }),
    oldContainer('job', { Config: { Entrypoint: [''], Cmd: ['serve'] } }),
    oldContainer('seed', { State: { Running: false } }),
  ];
  const images = new Map([['sha256:1', image]]);
  const { text, notes } = importProject(
    { containers, images, networks: [], volumes: [], cellId: 'a' },
    'shop',
  );
  const { services, volumes } = readingOf(readTexts(text)).project;
  expect(
    Object.keys(services['web'] ?? {})
      .sort()
      .join(' '),
  ).toBe('cap_add environment image networks ports restart volumes');
  expect(services['web']?.environment).toEqual(environment);
  expect(services['job']).toMatchObject({ entrypoint: [], command: ['serve'] });
  expect(volumes).toEqual({ f00d: { name: 'f00d' } });
  expect(notes).toEqual([
    expect.stringContaining('seed was skipped'),
    expect.stringContaining('web: BlkioWeight'),
  ]);
});

test("imports a container that shares another's network as a sidecar", () => {
  const containers = [
    oldContainer('vpn', { Id: 'v' }),
    oldContainer('torrent', { Id: 't', HostConfig: { NetworkMode: 'container:v' } }),
  ];
  const { text } = importProject(
    { containers, images: new Map(), networks: [], volumes: [], cellId: 'a' },
    'shop',
  );
  expect(specOf(translated(text)).services).toMatchObject([
    { name: 'vpn', lrp: { sidecars: [{ name: 'torrent', image: 'torrent:1' }] } },
  ]);
});

test('adds a note to both files when containers in different files share a network', () => {
  const plain = (name: string, HostConfig = {}) => ({
    ...oldContainer(name, { Id: `id-${name}`, Name: `/${name}`, HostConfig }),
    Config: { Image: 'x' },
  });
  const containers = [plain('vpn'), plain('web', { NetworkMode: 'container:id-vpn' })];
  const read = (name: string) =>
    importProject({ containers, images: new Map(), networks: [], volumes: [], cellId: 'a' }, name);
  expect(read('vpn').notes).toContainEqual(
    expect.stringContaining('web shares the network of vpn, and will lose connectivity'),
  );
  expect(read('web').notes).toContainEqual(expect.stringContaining('service:vpn and container_name: web'));
  expect(read('web').text).toContain('container:vpn');
});
