/** Migrates Compose projects that run on h2. The CLI runs on h1, in a copy of the project without its data. */

import { basename } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type ComposeFile, composeUp, writeCompose } from '../../kit/applications/compose-on-host.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { skepProgram } from '../../kit/program.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const image = 'skep-test/busybox:1';
const box = (script: string) => ({
  image,
  command: ['sh', '-c', `trap exit TERM; ${script}; sleep 9999 & wait`],
  pull_policy: 'never',
  'x-skep': { update: { steadyMs: 0, watchMs: 0 } },
});
const caseMs = 900_000;

describe.skipIf(because(await whyNoHosts()))('migrations from Compose', { timeout: caseMs }, () => {
  let cluster: NetworkHosts;
  beforeAll(async () => {
    cluster = await networkHosts({ servers: 1, count: 2 });
    await on(
      'h2',
      `sed -i 's|"cell":{|&"allowFolders":["/srv"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
    );
  }, caseMs);
  afterAll(() => cluster?.remove(), caseMs);

  const on = (host: string, script: string) => cluster.rig.must(host, script);
  const exec = (service: string, script: string) =>
    cluster.insist(['exec', service, '--', 'sh', '-c', script]);
  const edit = (name: string, file: object) => writeCompose(cluster.rig, 'h1', `/root/${name}`, file);
  const upWords = (name: string) => ['up', '-f', `/root/${name}/compose.yaml`, '--yes'];
  const up = (name: string, ...flags: string[]) => cluster.insist([...upWords(name), ...flags]);
  const plan = async (name: string) =>
    (await cluster.skep([...upWords(name), '--take-over', '--plan'])).stdout;
  async function start(name: string, file: ComposeFile): Promise<void> {
    await composeUp(cluster.rig, 'h2', `/srv/${name}`, file);
    await edit(name, file);
  }

  test('a writable file is refused until it stays a bind mount, and then keeps its last write', async () => {
    await on('h2', 'mkdir -p /srv/rows; touch /srv/rows/app.db');
    await on('h1', 'mkdir -p /root/rows; touch /root/rows/app.db');
    const app = box("trap 'echo last >>/app.db; exit' TERM; echo started >>/app.db");
    const file = (mount: string) => ({ services: { app: { ...app, volumes: [mount] } } });
    await start('rows', file('./app.db:/app.db'));
    await expect(up('rows', '--take-over')).rejects.toThrow('use its absolute path, as in /srv/rows/app.db');

    await edit('rows', file('./app.db:/app.db:ro'));
    await expect(up('rows', '--take-over')).rejects.toThrow('app may have written to /srv/rows/app.db');

    await edit('rows', file('/srv/rows/app.db:/app.db'));
    await up('rows', '--take-over');
    expect(await exec('rows_app', 'echo new >>/app.db; cat /app.db')).toBe('started\nlast\nstarted\nnew\n');
  });

  test('files that exist only in a container move into volumes, which later deployments keep', async () => {
    await on(
      'h2',
      `printf 'FROM ${image}\\nRUN mkdir /site && echo code >/site/index\\nWORKDIR /data' | docker build -q -t skep-test/redis:8 -`,
    );
    const services = {
      app: box(':'),
      cache: { ...box("trap 'echo key >dump.rdb; exit' TERM"), image: 'skep-test/redis:8' },
    };
    await start('notes', { services });
    await on(
      'h2',
      `docker exec notes-app-1 sh -c 'mkdir -p /app/data; head -c 3000000 /dev/urandom | tee /tmp/x >/app/data/notes; chown -R 7 /app'
       docker exec notes-cache-1 sh -c 'echo row >/site/site.db'`,
    );
    const describeFiles = "sha256sum /app/data/notes; stat -c '%u %a' /app /app/data/notes";
    const before = await on('h2', `docker exec notes-app-1 sh -c "${describeFiles}"`);

    await expect(up('notes', '--take-over')).rejects.toThrow('/site/site.db) exists only in container');
    const cache = { ...services.cache, volumes: ['site:/site'] };
    await edit('notes', { services: { ...services, cache }, volumes: { site: {} } });
    expect(await plan('notes')).toMatch(
      /\/app \(.+, including \/app\/data\/notes\) in container notes-app-1/,
    );

    await up('notes', '--take-over');
    expect(await exec('notes_cache', 'cat /data/dump.rdb /site/site.db')).toBe('key\nrow\n');
    expect(await up('notes', '--plan')).toContain('is up to date');

    const app = { ...services.app, environment: { VERSION: '2' } };
    await edit('notes', { services: { app, cache }, volumes: { site: {} } });
    await up('notes');
    expect(await exec('notes_app', describeFiles)).toBe(before);
  });

  test("a port accepts outside connections only on the service's host, until the file says ingress", async () => {
    const web = { ...box('echo ok >/tmp/index.html; httpd -h /tmp'), ports: ['8080:80'] };
    const reaches = async (from: string, host: string) =>
      (await cluster.at(from, `curl -sm 5 ${cluster.rig.addressOf(host)}:8080`)).stdout === 'ok\n';
    const openOn = async () => ({ h1: await reaches('client', 'h1'), h2: await reaches('client', 'h2') });
    const pinned = { ...web, deploy: { placement: { constraints: ['node.hostname == h2'] } } };
    await start('site', { services: { web } });
    await up('site', '--take-over');
    expect(await openOn()).toEqual({ h1: false, h2: true });
    expect(await reaches('h1', 'h1')).toBe(true);

    await edit('site', { services: { web: { ...pinned, environment: { VERSION: '2' } } } });
    await up('site');
    expect(await openOn()).toEqual({ h1: false, h2: true });

    const ports = [{ target: 80, published: 8080, mode: 'ingress' }];
    await edit('site', { services: { web: { ...pinned, ports } } });
    await up('site');
    expect(await openOn()).toEqual({ h1: true, h2: true });
  });

  test('projects on a shared network migrate together, and roll back together', async () => {
    await on('h2', 'docker network create backbone');
    const common = { networks: { backbone: { external: true } } };
    const serve = (text: string) => ({
      ...box(`${text} >/tmp/index.html; httpd -h /tmp`),
      networks: ['backbone'],
    });
    // Like nginx, these two exit if they cannot reach their upstream.
    const relay = (host: string) => serve(`set -e; wget -qO- http://${host}`);
    const db = { ...serve('cat /d/row'), container_name: 'commonsql', volumes: ['db:/d'] };
    const proxy = { ...relay('shop-web-1'), ports: ['8090:80'] };
    await on('h2', `docker run --rm --pull=never -v sql_db:/d ${image} sh -c 'echo row >/d/row'`);
    await start('sql', { ...common, services: { db }, volumes: { db: {} } });
    await start('shop', { ...common, services: { web: { ...relay('commonsql'), expose: [80] } } });
    await start('front', { ...common, services: { proxy } });
    const answers = () =>
      eventually('the site answers', async () =>
        expect(await on('client', `curl -sm 5 ${cluster.rig.addressOf('h2')}:8090`)).toBe('row\n'),
      );
    await answers();

    await on('h1', 'mv /root/sql /root/elsewhere');
    await expect(up('shop', '--take-over')).rejects.toThrow('--with sql=DIRECTORY');
    await expect(up('shop', '--take-over', '--with', 'sql=/root/elsewhere')).rejects.toThrow(
      'add "expose: [80]" to service db of sql',
    );

    await edit('sql', { ...common, services: { db: { ...db, expose: [80] } }, volumes: { db: {} } });
    await edit('front', { ...common, services: { proxy: { ...proxy, command: ['false'], restart: 'no' } } });
    await expect(up('shop', '--take-over')).rejects.toThrow('Rolling back');
    await answers();
    expect(await on('h2', "docker ps --format '{{.Names}}' -f network=backbone | sort")).toBe(
      'commonsql\nfront-proxy-1\nshop-web-1\n',
    );

    await edit('front', { ...common, services: { proxy } });
    // The command is killed once the projects have stopped. Running it again must still find all of them.
    const skep = `/opt/skep/${basename(skepProgram.at(-1) ?? '')}`;
    await on(
      'h1',
      `: >/root/log; ${process.execPath} ${skep} ${upWords('shop').join(' ')} --take-over >/root/log 2>&1 &
       until grep -q 'Stopping the old commonsql' /root/log || ! kill -0 $!; do sleep 0.05; done; kill -KILL $!`,
    );
    await up('shop', '--take-over');
    await answers();
    expect(await on('h2', 'docker ps -qf network=backbone')).toBe('');
    expect(await exec('shop_web', 'wget -qO- http://commonsql')).toBe('row\n');
    expect(await up('shop', '--plan')).toContain('is up to date');
  });

  test('volumes with driver options keep their data, and a directory can be replaced afterwards', async () => {
    const bound = (device: string) => ({ driver: 'local', driver_opts: { type: 'none', o: 'bind', device } });
    const volumes = {
      abs: bound('/srv/bound'),
      rel: bound('./rel'),
      plain: { driver_opts: { type: '', o: '', device: '' } },
    };
    const app = { ...box(':'), volumes: ['abs:/abs', 'rel:/rel', 'plain:/plain'] };
    await on('h2', 'mkdir -p /srv/bound /srv/opts/rel');
    await start('opts', { services: { app }, volumes });
    await on('h2', "docker exec opts-app-1 sh -c 'for d in abs rel plain; do echo $d >/$d/f; done'");
    await expect(up('opts')).rejects.toThrow('stores its data in /srv/opts/rel');

    await up('opts', '--take-over');
    expect(await exec('opts_app', 'cat /abs/f /rel/f /plain/f')).toBe('abs\nrel\nplain\n');

    const upgraded = { ...app, volumes: ['abs:/abs', 'next:/rel', 'plain:/plain'] };
    await edit('opts', { services: { app: upgraded }, volumes: { ...volumes, next: {} } });
    expect((await cluster.skep([...upWords('opts'), '--plan'])).stdout).toContain('+ volume next');
  });

  test('a directory becomes a volume only if no mount is left with outdated or missing files', async () => {
    const deploy = { placement: { constraints: ['node.hostname == h2'] } };
    const mounting = (...volumes: string[]) => ({ services: { app: { ...box(':'), deploy, volumes } } });
    const converting = (...volumes: string[]) => ({
      ...mounting(...volumes),
      'x-skep': { bindsAsVolumes: ['/srv/album'] },
    });
    const importAlbum = () =>
      cluster.insist('volume import album/srv-album.host --host h2 --host-path /srv/album --yes'.split(' '));
    await on('h2', 'mkdir -p /srv/album /srv/disk; echo 1 >/srv/album/f; ln -s /srv/disk /srv/album/up');

    await edit('album', mounting('/srv/album:/a', '/srv/album/up:/up'));
    await up('album');
    await cluster.insist(['stop', 'album', '--yes']);
    await expect(importAlbum()).rejects.toThrow('which is a link to /srv/disk');
    await cluster.insist(['down', 'album', '--yes']);
    await importAlbum();
    await edit('album', converting('/srv/album:/a', '/srv/album/up:/up'));
    await expect(up('album')).rejects.toThrow('which is a link to /srv/disk');

    await edit('album', converting('/srv/album:/a', '/srv/disk:/up'));
    await on('h2', `docker run -d --pull=never --name outsider -v /srv/album:/a:ro ${image} sleep 9999`);
    await expect(up('album')).rejects.toThrow('outsider mounts /srv/album');
    await on('h2', 'docker rm -f outsider');

    const outdated = 'viewer_app mounts /srv/album from the host, and would see outdated files';
    await edit('viewer', mounting('/srv/album:/a:ro'));
    await up('viewer');
    await expect(up('album')).rejects.toThrow(outdated);
    await cluster.insist(['down', 'viewer', '--yes']);
    await up('album');
    await expect(up('viewer')).rejects.toThrow(outdated);
  });
});
