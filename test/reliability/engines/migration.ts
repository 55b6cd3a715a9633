/** Migrates a Compose project on the containerd image store, and backs up and restores images there. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { loadTestImage } from '../hosts/images.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, clientAddress, fileOn, must, newestRig, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { makeHosts } from '../upkeep/world.ts';

const hosts = ['h1', 'h2'];
const nas = 'h3';
export const registry = `${clientAddress}:5000`;

const wiki = `services:
  web:
    image: ${registry}/wiki:latest
    restart: always
    ports: ['8080:80']
    volumes: ['./data:/www/data']
    deploy: { update_config: { monitor: 0s } }
  helper:
    image: ${registry}/helper:latest
    restart: always
    command: sleep 100000
    network_mode: service:web`;

const notebook = `services:
  web: { image: '${registry}/notebook:latest', restart: always, volumes: ['pages:/pages'] }
volumes: { pages: {} }`;

const shop = `services:
  pulled: { image: '${registry}/pulled:1', restart: always }
  built: { image: '${registry}/built:1', restart: always, deploy: { placement: { constraints: [node.hostname == h2] } } }`;

export const newestEngineRow: Playable = {
  id: 64,
  name: 'newest-engine',
  fault:
    'On the containerd store, Compose projects are migrated after their tags moved, and an application is restored',
  outcome:
    'Migrations keep their images and data. Backups skip registry images, and restore a local build on its host',
  packages: ['docker-registry'],
  async play(notes) {
    await makeHosts(hosts.length + 1, newestRig);
    await startRegistry();
    await addHosts(notes, hosts);
    await loadTestImage(hosts);
    const drivers = await type(notes, "docker info -f '{{.ServerVersion}} {{.DriverStatus}}'", 'h2');
    notes.holds('Docker uses the containerd store', drivers.includes('io.containerd.snapshotter'));

    for (const step of [migrateOnHost, migrateRemotely, backUpAndRestore]) await step(notes);
  },
};

export function writeOn(host: string, path: string, text: string): void {
  mkdirSync(dirname(fileOn(host, path)), { recursive: true });
  writeFileSync(fileOn(host, path), text);
}

export async function startRegistry(): Promise<void> {
  const storage = { filesystem: { rootdirectory: '/root/registry' } };
  writeOn(laptop, 'root/registry.yml', JSON.stringify({ version: '0.1', storage, http: { addr: registry } }));
  await rig('spawn', laptop, 'registry', 'docker-registry', 'serve', '/root/registry.yml');

  for (const host of hosts)
    writeOn(host, 'etc/docker/daemon.json', JSON.stringify({ 'insecure-registries': [registry] }));
}

async function build(image: string, version: string): Promise<void> {
  const dockerfile = `FROM ${testImage}\nCOPY version /\nSTOPSIGNAL SIGKILL\nCMD ["httpd", "-f", "-h", "/www"]`;
  writeOn('h2', 'root/image/Dockerfile', dockerfile);
  writeOn('h2', 'root/image/version', `${image} ${version}`);
  await must('h2', `docker build -t ${registry}/${image} image`);
}

/** Afterwards, only the registry has the image. */
async function publish(image: string, version: string): Promise<void> {
  await build(image, version);
  await must('h2', `docker push ${registry}/${image} && docker rmi ${registry}/${image}`);
}

/** Starts a project on h1, and then moves its tags. The laptop gets a second checkout. */
async function startProject(name: string, file: string, images: readonly string[]): Promise<void> {
  for (const host of ['h1', laptop]) writeOn(host, `root/${name}/compose.yaml`, file);
  for (const image of images) await publish(image, 'v1');
  await must('h1', `cd ${name} && docker compose up -d`);
  for (const image of images) await publish(image, 'v2');
}

async function checkFile(notes: Notes, target: string, path: string, expected: string): Promise<void> {
  const found = await eventually(`${target} runs`, () => must('h1', `skep exec ${target} -- cat ${path}`));
  notes.holds(`${target} has "${expected}" in ${path}`, found.trim() === expected, found);
}

async function checkRefusal(notes: Notes, command: string, mention: string): Promise<void> {
  const { code, output } = await attempt(notes, `cd wiki && ${command} --yes`);
  notes.holds(
    `${command} refuses a checkout without the data, and mentions ${mention}`,
    code !== 0 && output.includes(mention),
    output,
  );
}

async function migrateOnHost(notes: Notes): Promise<void> {
  writeOn('h1', 'root/wiki/data/upload', 'kept');
  writeOn(laptop, 'root/wiki/data/.gitkeep', '');
  await startProject('wiki', wiki, ['wiki', 'helper']);

  await checkRefusal(notes, 'skep up', '--take-over');
  await must('h1', 'cd wiki && docker compose stop');
  await checkRefusal(notes, 'skep up', '/root/wiki/data');
  await must('h1', 'cd wiki && docker compose start');

  await type(notes, 'cd wiki && skep up --take-over --yes && skep up --yes', 'h1');
  await checkFile(notes, 'wiki_web', '/www/data/upload', 'kept');
  await checkFile(notes, 'wiki_web', '/version', 'wiki v1');
  await checkFile(notes, 'wiki_web/0:helper', '/version', 'helper v1');

  await type(notes, 'cd wiki && skep up --pull --yes', 'h1');
  await checkFile(notes, 'wiki_web', '/version', 'wiki v2');
  await checkFile(notes, 'wiki_web/0:helper', '/version', 'helper v2');
}

async function migrateRemotely(notes: Notes): Promise<void> {
  await startProject('notebook', notebook, ['notebook']);
  await must('h1', "docker exec notebook-web-1 sh -c 'echo kept >/pages/first'");

  // If the agent may not migrate the project, Skep uses the caller's Docker access.
  await must(
    'h1',
    "sed -i 's/^cell:.*/&\\n  allowAdopting: [notebook_pages]/' /etc/skep/agent.yaml; systemctl reload skep",
  );
  const output = await type(notes, 'cd notebook && DOCKER_HOST=ssh://root@h1 skep up --take-over --yes');
  notes.holds("the migration uses the laptop's Docker access", output.includes('your own Docker access'));
  await checkFile(notes, 'notebook_web', '/pages/first', 'kept');
  await checkFile(notes, 'notebook_web', '/version', 'notebook v1');
}

async function backUpAndRestore(notes: Notes): Promise<void> {
  await publish('pulled:1', 'v1');
  await build('built:1', 'v1');
  writeOn(laptop, 'root/shop/compose.yaml', shop);
  await type(notes, 'cd shop && skep up --yes');

  await type(
    notes,
    `set -e; echo five words that nobody guesses >passphrase; ssh-keyscan ${addressOf(nas)} >nas.pub 2>/dev/null
    skep backup to sftp:root@${addressOf(nas)}:/srv/backups --ssh-key .ssh/id_ed25519 --host-key nas.pub --passphrase-file passphrase --schedule never --yes`,
  );
  const dump = `restic -r sftp:${nas}:/srv/backups/store -p passphrase dump --tag skep-cluster latest /manifest.json`;
  const { images } = JSON.parse(await must(laptop, dump)) as { images: { names: string[] }[] };
  const saved = images.flatMap(({ names }) => names).join();
  notes.holds('the backup has the local build', saved.includes('/built:1'), saved);
  notes.holds('the backup skips the registry image', !saved.includes('/pulled'), saved);

  await type(notes, 'skep down shop --forget --yes');
  await eventually('the image is unused', () => must('h2', `docker rmi ${registry}/built:1`));
  await type(notes, 'skep app restore shop --yes');
  await checkFile(notes, 'shop_built', '/version', 'built:1 v1');
  await checkFile(notes, 'shop_pulled', '/version', 'pulled:1 v1');
}
