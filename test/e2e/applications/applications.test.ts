/** A Compose file from `skep up` to `skep down`, with real etcd, Docker and XFS. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
let disk: SmallDisk;
beforeAll(async () => {
  disk = smallDisk(320, 'xfs');
  cluster = await e2eCluster({
    cells: 1,
    servers: 1,
    settings: { cell: { volumeDir: join(disk.path, 'volumes') } },
  });
});
afterAll(async () => {
  await cluster?.stop();
  await disk?.close();
});

async function skep(words: string, code = 0) {
  const result = await cluster.skep(words.split(' '), { deadlineMs: 400_000 });
  expect(result, result.stdout + result.stderr).toMatchObject({ code });
  return result;
}

/** `db` appends its password to a file in its volume on each start. */
const composeFile = (db: string) => `
name: shop
x-quick: &quick
  image: ${testImage}
  stop_grace_period: 0s
  deploy: { update_config: { delay: 1s, monitor: 1s } }
services:
  web:
    <<: *quick
    command: [sleep, '3600']
    environment: [DB_PASSWORD]
    depends_on:
      migrate: { condition: service_completed_successfully }
  migrate:
    <<: *quick
    command: [echo, migrated]
    depends_on:
      db: { condition: service_healthy }
  db:
    <<: *quick
    restart: always
    command: [sh, -c, '${db}; echo "$$DB_PASSWORD" >> /data/starts; touch /up; exec sleep 3600']
    environment: [DB_PASSWORD]
    healthcheck: { test: [CMD, test, -f, /up], interval: 1s, retries: 100 }
    volumes: ['./seed:/data']
`;

test('keeps data through a repeated up, failed and successful updates, rollback, and down and up', async () => {
  const folder = join(cluster.folder, 'shop');
  mkdirSync(join(folder, 'seed'), { recursive: true });
  writeFileSync(join(folder, 'seed/starts'), 'seeded\n');
  const write = (password: string, db = 'true'): void => {
    writeFileSync(join(folder, '.env'), `DB_PASSWORD=${password}\n`);
    writeFileSync(join(folder, 'compose.yml'), composeFile(db));
  };
  const up = `up -f ${folder}/compose.yml`;
  const ids = async () => (await cluster.containers()).map(({ id }) => id).sort();
  const starts = async () =>
    (await skep('exec shop_db/0 -- xargs -a /data/starts')).stdout.replaceAll('-password', '').trim();

  write('first-password');
  expect((await skep(`${up} --plan`, 11)).stdout).toMatch(
    /\+ service db.*\+ service migrate.*\+ service web.*populated once from/s,
  );
  expect((await skep(`${up} --yes`)).stdout).toMatch(
    /^db +started.*\nmigrate +started +completed\nweb +started +1 of 1 ready\n$/,
  );
  expect((await skep('ps --app shop')).stdout).toMatch(/shop_migrate +0\/1 +completed/);
  expect((await skep('logs --app shop')).stdout).toContain('migrated');
  const first = await ids();
  expect((await skep(up)).stderr).toContain('is up to date');
  expect(await ids()).toEqual(first);

  write('second-password', 'exit 3');
  const bad = await skep(`${up} --yes`, 1);
  expect(bad.stdout).toMatch(/^db +failed .*status 3.*\nmigrate +skipped.*\nweb +skipped +db failed\n$/);
  expect((await ids()).filter((id) => first.includes(id))).toHaveLength(1);

  write('second-password');
  const good = await skep(`${up} --yes`);
  expect(await starts()).toBe('seeded first first second');
  await skep('rollback shop --data --yes');
  const history = await skep('history shop');
  expect(history.stdout).toMatch(/4 +current .*rollback to 1.*\n +3 .*\n +2 +failed /);
  expect(JSON.stringify([bad, good, history, await skep('events')])).not.toMatch(/(first|second)-password/);

  await skep('down shop --yes');
  await eventually('the containers are gone', async () => expect(await ids()).toEqual([]));
  write('first-password');
  writeFileSync(join(folder, 'seed/starts'), 'changed\n');
  expect((await skep(`${up} --yes`)).stderr).toMatch(
    /has changed since it was copied into the volume.*keeps its current data/s,
  );
  expect(await starts()).toBe('seeded first first first first');
}, 900_000);
