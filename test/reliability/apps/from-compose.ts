/** Follows docs/start/from-compose.md with WordPress and Gitea, while clients keep writing through the server's own proxy. */
import { readFileSync } from 'node:fs';
import { testImage } from '../../kit/e2e-cluster.ts';
import type { Playable } from '../definition.ts';
import { registry, startRegistry, writeOn } from '../engines/migration.ts';
import { listVolumes, poll, waitUntilProtected } from '../failover/shop.ts';
import { blocksOf } from '../getting-started/page.ts';
import { imageOf, loadImage, loadTestImage } from '../hosts/images.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, newestRig, powerCutAt, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { useInstalledRelease } from '../scale/laptop.ts';
import { containers, makeHosts } from '../upkeep/world.ts';
import { Application } from './application.ts';
import { measureDowntime } from './downtime.ts';

const guide = readFileSync(new URL('../../../docs/start/from-compose.md', import.meta.url), 'utf8');
const [server, nas] = ['h1', 'h4'];
/** The guide's `failover` setting. */
const maxLossMs = 300_000;
const images = ['wordpress', 'mariadb', 'gitea', 'postgres'];
const uploads = 'wp-content/uploads/archive';
const checksum = `cd ${uploads} && find . -type f | sort | xargs cat | md5sum`;

/** Each page needs the application's database. */
const sites = [
  {
    application: new Application('wordpress', 80),
    port: 8080,
    page: ':80/index.php?rest_route=/wp/v2/categories',
  },
  { application: new Application('gitea-postgres', 81), port: 3000, page: ':81/api/v1/users/alice' },
];
const applications = sites.map(({ application }) => application);
const urlOf = (page: string): string => `http://${addressOf(server)}${page}`;

export const fromCompose: Playable = {
  id: 220,
  name: 'from-compose',
  fault:
    'The [Compose migration guide](../start/from-compose.md), with WordPress, Gitea, 2 GB of uploads, moved tags, constant writes and a power cut',
  outcome:
    'Only the failover loses writes, within its limit. The downtime is at most twice that of `docker compose down` and `up`',
  headline: /downtime of the migration/,
  packages: ['git', 'docker-registry'],
  async play(notes) {
    await startUnderCompose(notes);
    const original = await describeOriginal();
    await install(notes);
    // The laptop shares the server's cores, so a CLI that runs from source would slow the applications' startup.
    await useInstalledRelease();

    const baselines = await restartUnderCompose(notes);
    await moveTags();
    await migrate(notes, baselines);
    await backUp(notes);
    const failure = await failOver(notes);

    for (const { name } of applications) await followSection(notes, 'Go back to Compose', name);
    await checkWrites(notes, 'after the hand-back', failure);
    const returned = await describeOriginal();
    notes.holds(
      'the uploads, images and restart policies are the original ones',
      returned === original,
      returned,
    );
  },
};

async function followSection(notes: Notes, heading: string, name = 'wordpress'): Promise<string> {
  const section = guide.split(/^## /m).find((text) => text.startsWith(heading));
  if (section === undefined) throw new Error(`the guide has no section "${heading}"`);

  let output = '';
  for (const line of blocksOf('sh', section).join('').trim().split('\n')) {
    const command = line
      .replace('my-server', server)
      .replace('host-b', 'h2')
      .replace('host-c', 'h3')
      .replace(/ blog$/, ` ${name}`)
      .replace(
        /bak@nas(\S+)/,
        `root@${addressOf(nas)}$1 --ssh-key ~/.ssh/id_ed25519 --host-key ~/nas.pub --passphrase-file ~/passphrase`,
      );
    output += await type(
      notes,
      `cd ${name} && ${command}${line.endsWith('--plan') ? '; test $? = 11' : ' --yes'}`,
    );
  }
  return output;
}

async function installProxy(notes: Notes, host: string, ...more: string[]): Promise<void> {
  const packages = ['haproxy', ...more].join(' ');
  await type(
    notes,
    `DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends ${packages} >/dev/null`,
    host,
  );

  const defaults =
    'defaults\n mode http\n retries 0\n timeout connect 5s\n timeout client 5m\n timeout server 5m\n';
  const listeners = sites.map(
    ({ port }, at) => `listen site-${at}\n bind :${80 + at}\n server local 127.0.0.1:${port}\n`,
  );
  writeOn(host, 'etc/haproxy/haproxy.cfg', ['global\n maxconn 500\n', defaults, ...listeners].join(''));
  await must(host, 'systemctl restart haproxy');
}

/** The laptop gets the Compose files, but neither the data nor Docker. */
async function startUnderCompose(notes: Notes): Promise<void> {
  await makeHosts(4, newestRig);
  await startRegistry();
  await installProxy(notes, server, 'docker.io');
  await must(server, 'systemctl start docker');
  await loadTestImage([server]);
  for (const name of images) {
    await loadImage(name, [server]);
    const tag = `${registry}/${name}:1`;
    await type(
      notes,
      `docker tag ${imageOf(name)} ${tag} && docker push -q ${tag} && docker rmi ${tag} ${imageOf(name)}`,
      server,
    );
  }

  for (const { application, port } of sites) {
    const { name } = application;
    const read = (file: string) => readFileSync(`${import.meta.dirname}/projects/${name}/${file}`, 'utf8');
    const file = read('compose.yaml')
      .replace(/^x-skep:\n.*\n/, '')
      .replaceAll('skep-test', registry)
      .replace(`${port}:`, `127.0.0.1:${port}:`);
    for (const host of [server, laptop]) {
      writeOn(host, `root/${name}/compose.yaml`, file);
      writeOn(host, `root/${name}/.env`, read('.env'));
    }

    await type(notes, `cd ${name} && docker compose --progress quiet up -d --wait`, server);
    await application.install();
  }

  await type(
    notes,
    `mkdir -p wordpress/html/${uploads} && cd wordpress/html && head -c 2G /dev/urandom | split -a 4 -b 512K - ${uploads}/ && chown -R --reference=wp-content wp-content/uploads && sync`,
    server,
  );
  for (const application of applications) await application.startWriting();
}

const describeOriginal = (): Promise<string> =>
  must(
    server,
    `docker ps -qf label=com.docker.compose.oneoff=False | xargs docker inspect -f '{{.Name}} {{.Image}} {{.HostConfig.RestartPolicy.Name}}' | sort; cd wordpress/html && ${checksum}`,
  );

/** Returns each site's median downtime over three restarts. */
async function restartUnderCompose(notes: Notes): Promise<number[]> {
  const medians: number[] = [];
  for (const { application, page } of sites) {
    const restart = () =>
      must(server, `cd ${application.name} && docker compose down && docker compose up -d --wait`);
    const samples: number[] = [];
    while (samples.length < 3) samples.push(await measureDowntime(urlOf(page), restart));

    notes.say(`${application.name} was down for ${samples.join(', ')} ms when Compose restarted it`);
    medians.push(samples.sort((a, b) => a - b)[1] ?? 0);
  }
  return medians;
}

/** In the registry and on the server, the tags now name an image that could not run the application. */
async function moveTags(): Promise<void> {
  for (const name of images)
    await must(server, `docker tag ${testImage} ${registry}/${name}:1 && docker push ${registry}/${name}:1`);
}

async function install(notes: Notes): Promise<void> {
  const processes = async () =>
    `${await containers([server])} ${await must(server, 'systemctl show -p MainPID docker containerd haproxy')}`;
  const before = await processes();

  const downtime = await measureDowntime(urlOf(sites[0]?.page ?? ''), () =>
    followSection(notes, 'Install Skep'),
  );
  notes.holds('no request fails during the installation', downtime === 0, `${downtime} ms`);
  notes.holds('the installation restarts no container, engine or proxy', (await processes()) === before);
}

async function migrate(notes: Notes, baselines: readonly number[]): Promise<void> {
  for (const [at, { application, page }] of sites.entries()) {
    const { name } = application;
    const downtime = await measureDowntime(urlOf(page), async () => {
      const output = await followSection(notes, 'Migrate the project', name);
      notes.holds(`the plan for ${name} lists no differences`, !output.includes('Your files differ'));
    });
    notes.time(`downtime of the migration of ${name}`, downtime, 2 * (baselines[at] ?? 0));
    await type(notes, `cd ${name} && skep up --plan`);
  }

  await checkWrites(notes, 'after the migration');
  for (const application of applications) await application.startWriting();
}

async function backUp(notes: Notes): Promise<void> {
  await must(
    laptop,
    `echo five words that nobody guesses >passphrase; ssh-keyscan ${addressOf(nas)} >nas.pub`,
  );
  await followSection(notes, 'Set up backups');

  const dump = `restic -r sftp:${nas}:/srv/backups/blog/store -p passphrase dump --tag skep-cluster latest /manifest.json`;
  const saved = JSON.stringify((JSON.parse(await must(laptop, dump)) as { images: unknown }).images);
  notes.holds(
    'the backup has the migrated images',
    images.every((name) => saved.includes(`/${name}`)),
    saved,
  );
}

interface Failure {
  readonly at: number;
  /** The periods whose writes Skep reported as lost. */
  readonly gaps: readonly { domain: string; from: number; until: number }[];
}

async function failOver(notes: Notes): Promise<Failure> {
  for (const host of ['h2', 'h3']) await installProxy(notes, host);
  for (const { name } of applications) {
    const path = `root/${name}/compose.yaml`;
    writeOn(laptop, path, `${blocksOf('yaml', guide)[0]}${readFileSync(fileOn(laptop, path), 'utf8')}`);
    await followSection(notes, 'Add failover', name);
  }
  // Copying the uploads and four images can outlast one wait.
  await waitUntilProtected().catch(waitUntilProtected);

  await rig('kill', server, '--drop-writes');
  const at = powerCutAt(server);
  for (const application of applications) await application.waitForWrites(Date.now());

  await rig('start', server);
  await poll('the server is back', () => must(server, 'skep app hand-back wordpress --plan'));
  const started = await must(server, 'docker ps -qf label=com.docker.compose.oneoff=False');
  notes.holds('the original containers stay stopped after the reboot', started.trim() === '', started);

  const volumes = await listVolumes(laptop);
  const gaps = volumes.flatMap(({ domain, gaps = [] }) => gaps.map((gap) => ({ ...gap, domain })));
  notes.time(
    'age of the oldest copy at the power cut',
    at - Math.min(at, ...gaps.map(({ from }) => from)),
    maxLossMs,
  );
  return { at, gaps };
}

/** Stops the clients. */
async function checkWrites(notes: Notes, when: string, failure?: Failure): Promise<void> {
  for (const application of applications) {
    await application.waitForWrites(Date.now());
    await application.stopWriting();

    const { kept, lost } = await application.check(failure ? [failure.at] : []);
    const gaps = failure?.gaps.filter(({ domain }) => domain === application.name) ?? [];
    const unexplained = lost.filter(
      ({ confirmedAt }) => !gaps.some(({ from, until }) => from <= confirmedAt && confirmedAt <= until),
    );
    notes.say(`${application.name} has ${kept.length} writes ${when}, and lost ${lost.length}`);
    notes.count(
      `writes that ${application.name} lost outside a reported period ${when}`,
      unexplained.length,
      0,
    );
  }
}
