/**
 * Restores PostgreSQL over SFTP on a host that already has Skep, Docker and restic. The manual baseline is `restic
 * restore`, `docker load` and `docker compose up --wait`, with passwords and snapshot IDs known in advance. `skep host
 * add --restore` then runs on the same host and target. Each is timed from the first command until the database
 * responds, and its output is printed with timestamps.
 */
import { writeFileSync } from 'node:fs';
import { parseManifest } from '../../src/api/backups/parse-manifest.ts';
import { allEnded } from '../../src/base/all-ended.ts';
import { type Manifest } from '../../src/model/backup-manifest.ts';
import { whyNoHosts } from '../../test/kit/rig.ts';
import { imageOf, loadImage } from '../../test/reliability/hosts/images.ts';
import { laptop } from '../../test/reliability/hosts/laptop.ts';
import { addressOf, fileOn, oldestRig, rig, usualRig } from '../../test/reliability/hosts/rig.ts';
import { makeHosts } from '../../test/reliability/upkeep/world.ts';
import type { BenchOptions } from '../report.ts';
import { installCompose } from './compose.ts';

const [old, nas, fresh] = ['h1', 'h2', 'h3'];
const deadlineMs = 1_800_000;
const image = imageOf('postgres');
const target = `sftp:root@${addressOf(nas)}:/srv/skep`;
const login = '--ssh-key key --host-key nas.pub --passphrase-file passphrase --yes';
const count = "psql -U postgres -Atc 'SELECT max(id) FROM orders'";

async function type(host: string, command: string): Promise<string> {
  const { code, stdout, stderr } = await usualRig.shell(host, command, deadlineMs);
  if (code !== 0) throw new Error(`${command}: status ${code}: ${(stdout + stderr).slice(-2_000)}`);
  return stdout;
}

function composeFile(data: string): string {
  // No start period: during one, Skep and Docker 25 check every 5 s, but older Docker keeps the normal interval.
  const healthcheck = { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: '1s', retries: 600 };
  const db = { image, environment: { POSTGRES_PASSWORD: 'secret' }, healthcheck, restart: 'always' };
  // The image has no LLVM, which PostgreSQL would load for a large query.
  const command = ['postgres', '-c', 'jit=off'];
  const services = { db: { ...db, command, volumes: [`${data}:/var/lib/postgresql/data`] } };
  return JSON.stringify({ name: 'shop', services, volumes: { data: {} } });
}

/** `byHand` is undefined if Docker Compose is not installed. */
export async function restoreCluster({
  quick,
  say,
}: BenchOptions): Promise<{ ours: number; byHand?: number }> {
  const reason = await whyNoHosts();
  if (reason !== undefined) throw new Error(`restore needs several hosts on this machine: ${reason}`);
  const rows = quick ? 100_000 : 5_000_000;
  const timed = async (host: string, command: string): Promise<number> => {
    const stamp = 'while IFS= read -r line; do echo "$(date +%s.%N) $line"; done';
    const said = await type(host, `sync; date +%s.%N; (${command}) 2>&1 | ${stamp}`);
    const [startedAt = '', ...stamped] = said.trim().split('\n');
    const lines = stamped.map((line) => ({
      atS: Number.parseFloat(line) - Number(startedAt),
      text: line.slice(line.indexOf(' ') + 1),
    }));
    say(`on ${host}:`);
    for (const { atS, text } of lines) say(`${atS.toFixed(1).padStart(6)} s  ${text}`);
    const last = lines.at(-1);
    if (last?.text !== String(rows)) throw new Error(`the database has not shown its ${rows} rows`);
    return last.atS;
  };
  try {
    await makeHosts(3, oldestRig);
    await allEnded([backUpAndLose(rows), installFresh()]);
    const manifest = await readManifest();
    say(
      `${Math.round((manifest.volumes[0]?.backup.bytes ?? 0) / 1e6)} MB of PostgreSQL are backed up, and their host is off`,
    );
    const hasPeer = await installCompose(fileOn(fresh, ''));
    if (!hasPeer)
      say('there is no Docker Compose here, so the restore of a cluster is compared with nothing');
    const byHand = hasPeer ? await timed(fresh, byHandScript(manifest)) : undefined;
    if (hasPeer)
      await type(fresh, './docker-compose down -t 0 && docker rmi -f $(docker images -q) && rm -r restored');
    const skep = 'NODE_COMPILE_CACHE=release/cache release/node release/skep.mjs';
    const restore = `${skep} host add --restore ${target} ${login} root@${fresh}`;
    const ours = await timed(laptop, `${restore} && ${skep} exec shop_db -- ${count}`);
    return { ours, ...(byHand && { byHand }) };
  } finally {
    await usualRig.run(['down'], 120_000);
  }
}

async function backUpAndLose(rows: number): Promise<void> {
  await type(laptop, `skep host add root@${old} --yes`);
  await loadImage('postgres', [old]);
  writeFileSync(fileOn(laptop, 'root/compose.yaml'), composeFile('data'));
  const fill = `CREATE TABLE orders AS SELECT id, md5(id::text) AS a, repeat(md5(random()::text), 4) AS b FROM generate_series(1, ${rows}) AS id`;
  const sql = `-v ON_ERROR_STOP=1 -c '${fill}' -c 'CREATE INDEX ON orders (id)' -c CHECKPOINT`;
  await type(
    laptop,
    `set -e; ssh ${old} docker save ${image} | skep image load -; skep up --yes; skep exec shop_db -- psql -U postgres ${sql}
    echo five words that nobody guesses >passphrase; ssh-keygen -q -t ed25519 -N '' -f key
    ssh ${nas} 'cat >>.ssh/authorized_keys' <key.pub; ssh-keyscan ${addressOf(nas)} >nas.pub
    skep backup to ${target} ${login}; rm -r .config/skep`,
  );
  await rig('kill', old);
}

/** The laptop gets the built program, as if from npm, but keeps no context for this cluster. */
async function installFresh(): Promise<void> {
  const add = `XDG_CONFIG_HOME=/tmp/unused skep host add root@${fresh} --yes`;
  await type(laptop, `${add} && scp -qr ${fresh}:/opt/skep/current/ release`);
}

/** Reads the details that a manual restore needs. */
async function readManifest(): Promise<Manifest> {
  await type(
    laptop,
    `set -e; scp -q passphrase ${fresh}:; scp -q key ${fresh}:.ssh/id_ed25519; scp -q nas.pub ${fresh}:.ssh/known_hosts`,
  );
  writeFileSync(fileOn(fresh, 'root/compose.yaml'), composeFile('./restored/data'));
  const dump = `restic --no-cache -r ${target}/store -p passphrase dump --tag skep-cluster latest /manifest.json`;
  return parseManifest(await type(fresh, dump));
}

function byHandScript({ volumes: [volume], images: [saved], imagesPassword }: Manifest): string {
  if (volume === undefined || saved === undefined || !('path' in volume.repository))
    throw new Error('the backup lacks the volume or the image');
  const { path, password } = volume.repository;
  return `set -e
    RESTIC_PASSWORD=${password} restic -r ${target}/${path} restore ${volume.backup.id} --target restored
    echo the volume is restored
    [ -d restored/data ] || mv restored/* restored/data
    RESTIC_PASSWORD=${imagesPassword} restic -r ${target}/images dump ${saved.snapshot} /image.tar | docker load
    docker tag ${saved.id} ${image}
    ./docker-compose up -d --wait
    ./docker-compose exec -T db ${count}`;
}
