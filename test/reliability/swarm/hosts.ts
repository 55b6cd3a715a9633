/** Three hosts with a Swarm that runs the stacks in this directory, alongside Skep. h2 and h3 are workers. */
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { foundCluster } from '../../kit/host-cluster.ts';
import { buildProgram } from '../../kit/program.ts';
import { rigOf } from '../../kit/rig.ts';
import { eventually } from '../../kit/wait.ts';

const checkout = join(import.meta.dirname, '../../..');
const built = join(checkout, 'node_modules/.cache/leave-swarm');
export const hosts = ['h1', 'h2', 'h3'];
// Swarm is incompatible with live-restore.
export const rig = rigOf({ name: 'swarm', env: { RIG_LIVE_RESTORE: 'false', RIG_SHARE: built } });

export async function makeHosts(): Promise<void> {
  await buildProgram(built);
  await rig.attempt(['down']);
  await rig.run(['up', String(hosts.length)]);
  // By default all hosts share the CPU weight of one process, so a busy machine would starve them.
  await rig.run(['weigh', String(hosts.length * 4)]);
  // Build the images on h1, because this machine may not be running Docker.
  const env = { ...process.env, DOCKER_HOST: `unix://${rig.rootOf('h1')}/run/docker.sock` };
  for (const name of ['postgres', 'nginx']) {
    const script = join(checkout, 'scripts/debian-image.sh');
    const file = execFileSync('sh', [script, name], { encoding: 'utf8', env });
    await rig.run(['load', file.trim()], 600_000);
  }
  await rig.must('h1', `docker swarm init --advertise-addr ${rig.addressOf('h1')}`);
  const token = (await rig.must('h1', 'docker swarm join-token -q worker')).trim();
  for (const host of hosts.slice(1))
    await rig.must(host, `docker swarm join --token ${token} ${rig.addressOf('h1')}:2377`);
  cpSync(import.meta.dirname, join(rig.rootOf('h1') ?? '', 'root/stacks'), { recursive: true });
  await rig.must(
    'h1',
    'docker network create -d overlay public && printf %s "p4\\$s w0rd" | docker secret create db_password -',
  );
  for (const stack of ['proxy', 'shop', 'extra'])
    await rig.must('h1', `docker stack deploy --resolve-image never -c stacks/${stack}.yml ${stack}`);
  // Swarm leaves such a volume behind on a node where the task once ran.
  await rig.must('h3', 'docker volume create shop_data');
  const program = [process.execPath, join(built, 'skep.mjs')];
  await foundCluster({ rig, hosts, servers: 1, program });
  for (const host of hosts)
    await rig.must(
      host,
      `printf '#!/bin/sh\\nexec ${program.join(' ')} "$@"\\n' >/usr/local/bin/skep; chmod 755 /usr/local/bin/skep`,
    );
  await eventually('the old database answers', () => sql('create table orders (id int primary key)'));
}

/** Runs SQL in the current database container, whether Swarm or Skep started it. */
export const sql = (text: string): Promise<string> =>
  rig.must('h2', `docker exec $(docker ps -q --filter volume=shop_data) psql -U postgres -Atc '${text}'`);
