/** Scenario 84: watched images, with Debian's docker-registry on loopback and one real agent. */

import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { LocalAgent } from '../../src/cli/run/local-cluster.ts';
import { clockTime } from '../../src/model/image-watch.ts';
import { docker } from '../kit/cells/docker.ts';
import { type E2eCluster, e2eCluster } from '../kit/e2e-cluster.ts';
import { dockerRegistry, pushImage } from '../kit/images/docker-registry.ts';
import { eventually } from '../kit/wait.ts';
import type { Playable } from './definition.ts';
import type { Notes } from './notes.ts';
import { checkQuiet } from './quiet/check.ts';
import { loopbackHost } from './quiet/hosts.ts';

export const watchedImagesRow: Playable = {
  id: 84,
  name: 'watched-images',
  fault:
    'A registry tag moves, good and bad versions appear, and the cluster state is restored to before the update',
  outcome:
    'New images trigger alerts using only HEAD requests for manifests. Updates respect their window, the bad one rolls back, and the older image never runs on newer data',
  packages: ['docker-registry'],
  play: playWatchedImages,
};

const patienceMs = 240_000;

interface Fixture {
  readonly cluster: E2eCluster;
  /** The address of the proxy in front of the registry. */
  readonly host: string;
  /** The requests to the registry, such as `HEAD /v2/db/manifests/1.1`. */
  readonly asked: string[];
  /** The request bodies that the webhook received. */
  readonly alerts: string[];
  skep(words: string): Promise<string>;
  /** @param version the program writes it to its volume, and exits if it is `bad` */
  push(name: string, version: string): Promise<unknown>;
  holds(what: string, isMet: boolean): void;
}

const program =
  'echo $VERSION >>/data/writers; [ $VERSION != bad ] || exit 1; trap "exit 0" TERM; sleep 9999 & wait';

const until = (what: string, isSo: () => Promise<boolean> | boolean) =>
  eventually(what, async () => {
    if (!(await isSo())) throw new Error('not yet');
  });

const says = ({ skep }: Fixture, words: string, pattern: RegExp) =>
  eventually(`skep ${words} says ${pattern}`, async () => {
    const said = await skep(words);
    if (!pattern.test(said)) throw new Error(said);
    return said;
  });

/** The versions that have started on the volume of db, without repeats. */
async function writers({ skep }: Fixture): Promise<string> {
  const lines = (await skep('exec db/0 -- cat /data/writers')).trim().split('\n');
  return lines.filter((line, place) => line !== lines[place - 1]).join(' ');
}

async function reported(fixture: Fixture): Promise<void> {
  const { cluster, host, asked, alerts, skep, push, holds } = fixture;
  for (const [name, tag] of Object.entries({ web: 'stable', db: '1.1' })) {
    await push(`${name}:${tag}`, 'first');
    const words = `run ${name} ${host}/${name}:${tag} -m 32 -v ${name}:/data --watch-image -- sh -c`;
    const { code, stderr } = await cluster.skep([...words.split(' '), program]);
    if (code !== 0) throw new Error(stderr);
  }
  await push('web:stable', 'moved');
  for (const tag of ['1.2', '2.0']) await push(`db:${tag}`, tag);
  asked.length = 0;
  // Changing the setting triggers an immediate check.
  for (const name of ['web', 'db']) await skep(`update ${name} --watch-image-every 1m --yes`);
  await until('both are alerts', () => [/web:stable/, /db:1\.2/].every((one) => one.test(alerts.join())));
  holds(
    'a moved tag and a newer version are alerts, and a new major version is none',
    !/db:2\.0/.test(alerts.join()),
  );
  const manifests = asked.filter((line) => line.includes('/manifests/'));
  holds(
    'manifests are only asked with HEAD',
    manifests.length > 0 && manifests.every((one) => one.startsWith('HEAD')),
  );
}

async function updated(fixture: Fixture, backup: string): Promise<void> {
  const { asked, skep, holds } = fixture;
  const hours = (from: number, to: number): string =>
    `--time-zone UTC --auto-update ${[from, to].map((hour) => clockTime(Date.now() + hour * 3_600_000)).join('-')}`;
  asked.length = 0;
  await skep(`update db ${hours(2, 3)} --yes`);
  await until(
    'it has asked twice',
    () => asked.filter((line) => line.endsWith('db/manifests/1.2')).length > 1,
  );
  holds('outside its hours, nothing is updated', (await writers(fixture)) === 'first');
  await skep(`backup save ${backup}`);
  await skep(`update db ${hours(-1, 1)} --yes`);
  await until('db is updated', async () => (await writers(fixture)) === 'first 1.2');
  holds('within its hours, the service gets the newer version', true);
}

async function restored(fixture: Fixture, backup: string): Promise<void> {
  const { cluster, skep, holds } = fixture;
  const [agent] = cluster.agents as [LocalAgent];
  await skep('restart web');
  const etcd = cluster.etcdPid(agent);
  await cluster.kill(agent, 'SIGKILL');
  if (etcd !== undefined) process.kill(etcd, 'SIGKILL');
  await says(fixture, `backup restore ${backup} --config ${agent.configPath} --yes`, /records restored/);
  cluster.start(agent);
  const way = /skep (update db --image \S+:1\.2)\b/;
  const [, words = ''] = way.exec(await says(fixture, 'status', way)) ?? [];
  await says(fixture, 'why db', way);
  await says(fixture, 'exec web/0 -- cat /data/writers', /first\nfirst\nfirst/);
  holds('after the restore, a service that was only restarted returns by itself', true);
  await skep(`${words} --yes`);
  holds(
    'the command of skep status revives the other, and its older image never ran',
    (await writers(fixture)) === 'first 1.2',
  );
}

async function wentBack(fixture: Fixture): Promise<void> {
  const { alerts, skep, push, holds } = fixture;
  await push('db:1.3', 'bad');
  await skep('update db --auto-update 00:00-24:00 --yes');
  await until('it has gone back', async () => (await writers(fixture)) === 'first 1.2 bad 1.2');
  const alert = () => alerts.find((one) => one.includes('image.rollback'));
  await until('the rollback is an alert', () => alert() !== undefined);
  holds('a bad version goes back, and its alert speaks of the data', /data/.test(alert() ?? ''));
}

/** A proxy in front of the registry, which doubles as the webhook. */
async function frontOf(registry: string) {
  const [asked, alerts]: [string[], string[]] = [[], []];
  const server = createServer((incoming, answer) => {
    const { method, url, headers } = incoming;
    if (url === '/hook') {
      void incoming.toArray().then(
        (parts) => {
          alerts.push(Buffer.concat(parts).toString());
          answer.end();
        },
        () => answer.destroy(),
      );
      return;
    }
    asked.push(`${method} ${url}`);
    request(`http://${registry}${url}`, { method, headers }, (real) =>
      real.pipe(answer.writeHead(real.statusCode ?? 502, real.headers)),
    )
      .on('error', () => answer.destroy())
      .end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  async function close(): Promise<void> {
    server.close().closeAllConnections();
    const listed = (await docker('images', '--format', '{{.Repository}} {{.ID}}')).split('\n');
    const ids = listed.flatMap((line) => (line.startsWith(`${host}/`) ? line.split(' ').slice(1) : []));
    if (ids.length > 0) await docker('rmi', '-f', ...new Set(ids));
  }
  return { host, asked, alerts, close };
}

async function playWatchedImages(notes: Notes): Promise<void> {
  const registry = await dockerRegistry();
  const front = await frontOf(registry.host);
  let cluster: E2eCluster | undefined;
  try {
    const own = await e2eCluster({ cells: 1, servers: 1 });
    cluster = own;
    const fixture: Fixture = {
      ...front,
      cluster,
      async skep(words) {
        const { stdout, stderr } = await own.skep(words.split(' '), { deadlineMs: patienceMs });
        return stdout + stderr;
      },
      push: (name, label) => pushImage(`${registry.host}/${name}`, { label, change: `ENV VERSION=${label}` }),
      holds: (what, isMet) => notes.holds(what, isMet),
    };
    const backup = join(cluster.folder, 'before.skep-backup');
    await fixture.skep(`alert add http://${front.host}/hook`);
    await reported(fixture);
    await updated(fixture, backup);
    await restored(fixture, backup);
    await wentBack(fixture);
    await checkQuiet(notes, [loopbackHost(own)]);
  } finally {
    await cluster?.stop();
    await front.close();
    await registry.close();
  }
}
