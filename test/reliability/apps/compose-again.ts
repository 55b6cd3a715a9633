/** Uses Compose and Docker behind Skep's back after a migration. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { intBetween, seededRng } from '../../../src/base/core/rng.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { foundCluster } from '../../kit/host-cluster.ts';
import { buildProgram } from '../../kit/program.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { writeOn } from '../engines/migration.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { attempt, type } from '../hosts/laptop.ts';
import { fileOn, must, rig, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const quick = 'restart: always, pull_policy: never, x-skep: { update: { steadyMs: 0, watchMs: 0 } }';
const database = (source: string) => `{ ${quick}, image: '${imageOf('postgres')}',
    environment: { POSTGRES_PASSWORD: secret }, volumes: ['${source}:/var/lib/postgresql/data'] }`;
const shop = `services:
  named: ${database('data')}
  bound: ${database('/srv/pg')}
volumes: { data: {} }`;

const box = `${quick}, image: '${testImage}', stop_grace_period: 0s`;
const wiki = `services:
  first: { ${box}, command: [sh, -c, '\${FAIL:-sleep 9999}'], volumes: ['named:/named'],
    healthcheck: { test: 'true', interval: 2s, retries: 1 } }
  web: { ${box}, command: sleep 9999, volumes: ['./data:/data'], depends_on: { first: { condition: service_healthy } } }
  cron: { ${box}, command: sleep 9999, volumes: ['./cron:/cron'], depends_on: [web] }
volumes: { named: {} }`;

/** Runs commands on h1, in a project's directory. */
const commandsIn = (notes: Notes, project: string) => ({
  run: (line: string) => type(notes, `cd /root/${project} && ${line}`, 'h1'),
  tryTo: (line: string) => attempt(notes, `cd /root/${project} && ${line}`, 'h1'),
});

async function makeHost(): Promise<void> {
  await rig('up', '1');
  await rig('weigh', '4');
  const built = mkdtempSync(join(tmpdir(), 'skep-compose-again-'));
  await buildProgram(built);
  cpSync(built, fileOn('h1', 'opt/skep'), { recursive: true });
  rmSync(built, { recursive: true });

  const program = [process.execPath, '/opt/skep/skep.mjs'];
  writeOn('h1', 'usr/local/sbin/skep', `#!/bin/sh\nexec ${program.join(' ')} "$@"\n`);
  // An older Docker has no Compose of its own, and uses this machine's.
  await must(
    'h1',
    `chmod 755 /usr/local/sbin/skep; docker compose version || { mkdir -p ~/.docker/cli-plugins &&
    ln -s "$(PATH='${process.env['PATH']}' command -v docker-compose)" ~/.docker/cli-plugins/; }`,
  );
  await foundCluster({ rig: usualRig, hosts: ['h1'], servers: 1, program });
  await must(
    'h1',
    `sed -i 's|"cell":{|&"allowFolders":["/srv"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
  );
}

const prune = 'docker system prune -f --volumes && { docker volume prune -af || docker volume prune -f; }';

/** Copies Docker's data-root to `to` and switches to it. Returns the old one. */
async function moveDataRoot(notes: Notes, to: string): Promise<string> {
  const from = (await must('h1', 'docker info -f {{.DockerRootDir}}')).trim();
  await must('h1', 'kill -STOP $(cat /run/agent.pid); docker ps -q | xargs -r docker stop');
  await rig('stop-docker', 'h1');
  // The host's root is an overlay, which Docker cannot use.
  await type(
    notes,
    `mkdir -p /var/lib/docker/.disks${to} ${to} && mount --bind /var/lib/docker/.disks${to} ${to} && cp -ax ${from}/* ${to} &&
    sed -i '1s|{\\("data-root": "[^"]*", \\)\\?|{"data-root": "${to}", |' /etc/docker/daemon.json`,
    'h1',
  );
  await rig('start-docker', 'h1');
  await must('h1', 'kill -CONT $(cat /run/agent.pid)');
  return from;
}

const sql = (service: string, text: string) =>
  eventually(`${service} runs ${text}`, () =>
    must(
      'h1',
      `docker exec $(docker ps -q -f status=running -f name=${service} | head -1) psql -qAt 'host=localhost user=postgres password=secret' -c '${text}'`,
    ),
  );

/** Migrates two databases. Returns the faults, each of which must keep every row. */
async function migrateDatabases(notes: Notes) {
  const { run, tryTo } = commandsIn(notes, 'shop');
  const services = ['named', 'bound'];
  let rows = 0;
  const insert = async () => {
    for (const service of services) await sql(service, 'insert into t select generate_series(1, 100)');
    rows += 100;
  };
  const checkRows = async (when: string) => {
    for (const service of services) {
      const count = Number(await sql(service, 'select count(*) from t'));
      notes.holds(`${service} has every row ${when}`, count === rows, `${count} of ${rows}`);
    }
  };

  const faults: Record<string, () => Promise<unknown>> = {
    'Compose starts on the named volume': async () => {
      const { code } = await tryTo('docker compose up -d named');
      const running = await must('h1', 'docker ps -qf name=shop-named-1');
      notes.holds('Compose cannot start on the named volume', code !== 0 && running === '');
    },
    'Compose starts on the bind mount': async () => {
      await run('docker compose up -d bound');
      const status = await eventually('the second database is frozen', () =>
        run('skep status | grep -A9 frozen'),
      );
      notes.holds('the status advises to kill it', /docker\s+kill\s+shop-bound-1/.test(status));
      await insert();
      // This ignores the advice, as a deployment script would.
      await run('docker compose stop -t 3 && skep restart shop_bound --yes');
    },
    'Compose removes its volumes': () => tryTo('docker compose down --volumes'),
    'Docker is pruned': () => run(prune),
    'Docker is pruned during a stop': () => run(`skep stop shop --yes && ${prune} && skep start shop --yes`),
    "Docker's data-root moves": async () => {
      const old = await moveDataRoot(notes, `/docker-${rows}`);
      await insert();
      await run(`skep exec shop_named -- touch /var/lib/postgresql/data/after-${rows}`);
      await run(`skep volume export shop/data - | tar -t ./after-${rows}`);
      await run(`rm -rf --one-file-system ${old}/volumes ${old}/skep-volumes`);
    },
  };

  await loadImage('postgres', ['h1']);
  writeOn('h1', 'root/shop/compose.yaml', shop);
  await run('docker version -f {{.Server.Version}} && mkdir -p /srv/pg && docker compose up -d');
  for (const service of services) await sql(service, 'create table t (n int)');
  await run('skep up --take-over --yes');
  return { faults, insert, checkRows };
}

/** Injects every fault twice, in an order that depends on the seed. */
async function useDatabases(notes: Notes, seed: number): Promise<void> {
  const { run, tryTo } = commandsIn(notes, 'shop');
  const { faults, insert, checkRows } = await migrateDatabases(notes);

  const rng = seededRng(seed);
  const left = [...Object.entries(faults), ...Object.entries(faults)];
  while (left.length > 0)
    for (const [name, inject] of left.splice(intBetween(rng, 0, left.length - 1), 1)) {
      await insert();
      await inject();
      await checkRows(`after ${name}`);
    }

  await tryTo('docker compose down; skep app hand-back --yes');
  await run('docker compose create && skep app hand-back --yes');
  await checkRows('after a hand-back');
  await run('skep volume rm shop/data --yes && docker compose down --volumes');
}

async function useDirectories(notes: Notes): Promise<void> {
  const { run, tryTo } = commandsIn(notes, 'wiki');
  const refuses = async (what: string, line: string, text: string) => {
    const { code, output } = await tryTo(line);
    notes.holds(what, code !== 0 && output.replaceAll(/\s+/g, ' ').includes(text));
  };
  for (const directory of ['wiki', 'elsewhere/wiki']) writeOn('h1', `root/${directory}/compose.yaml`, wiki);
  await run('mkdir -p /srv/big/data cron && ln -s /srv/big/data data && echo 1 | tee data/rows cron/rows');
  await run('docker compose up -d');

  await run('mkdir cron/disk && mount -t tmpfs none cron/disk');
  await refuses('a mount point is refused before the stop', 'skep up --take-over --yes', 'mount point');
  await run('umount cron/disk');

  await refuses('a failed migration rolls back', "FAIL='exit 1' skep up --take-over --yes", 'Rolling back');
  await run(
    "docker compose exec -T first touch /named/rows && docker compose exec -T web sh -c 'echo 2 >>/data/rows'",
  );
  await run('docker compose stop');
  await refuses(
    'its outdated copy is not used',
    'cd ../elsewhere/wiki && skep up --yes',
    'skep up --take-over',
  );

  await run(
    "docker compose start && skep up --take-over --yes && skep exec wiki_web -- sh -c 'echo 3 >>/data/rows'",
  );
  await run('skep app hand-back --yes');
  notes.holds('a hand-back follows the link', (await must('h1', 'cat /srv/big/data/rows')) === '1\n2\n3\n');
  await run('skep volume rm wiki/named wiki/data.folder wiki/cron.folder --yes && skep up --take-over --yes');

  await run('docker start wiki-cron-1');
  await eventually('the original is reported', () => run('skep apps | grep wiki-cron-1'));
  await run('docker stop wiki-cron-1');

  await refuses('finishing requires a backup', 'skep app finish-migration --yes', 'no backup');
  await run(
    'echo a long enough passphrase >../key && skep backup to /var/backups/skep --passphrase-file ../key --yes',
  );
  await run('skep app finish-migration --yes');
  const left = await must(
    'h1',
    'docker ps -aqf name=^wiki-; ls -d /srv/big/data /root/wiki/cron/rows /root/wiki/compose.yaml; true',
  );
  notes.holds(
    'only unchanged copies are deleted',
    left === '/root/wiki/compose.yaml\n/root/wiki/cron/rows\n',
    left,
  );
  await run('skep up --yes');
  await run('skep exec wiki_web -- grep 3 /data/rows && skep exec wiki_first -- ls /named/rows');
}

const row = (steps: typeof useDatabases) => async (notes: Notes, seed: number) => {
  await makeHost();
  await steps(notes, seed);
};

export const composeAgainRows: readonly Playable[] = [
  {
    id: 222,
    name: 'compose-again',
    fault:
      'After PostgreSQL is migrated, Compose is started again, Docker is pruned, and its data-root moves, in random order',
    outcome: 'Compose cannot open a named volume, and is frozen on a bind mount. No row is lost',
    play: row(useDatabases),
  },
  {
    id: 223,
    name: 'migration-owner',
    fault:
      'A project with a linked directory is migrated, fails, is handed back, runs twice, and is finished',
    outcome: 'Skep never starts on an outdated copy, and deletes only the directories that are unchanged',
    expectedNoise: /backup\.local|stored locally/,
    play: row(useDirectories),
  },
];
