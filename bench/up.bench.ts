/**
 * Changes one variable in two services, one of which waits for the other to be healthy. Skep and Docker Compose
 * alternate with the same file on one rig host, timed end to end. For `seconds`, the file sets delay and monitor to 0.
 * For `defaults_seconds`, it sets neither and Skep runs in a terminal.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { testImage } from '../test/kit/e2e-cluster.ts';
import { foundCluster } from '../test/kit/host-cluster.ts';
import { installCompose } from './hosts/compose.ts';
import { when } from './hosts/contender.ts';
import { isOnHosts, measureOnHosts, programOnHosts, rig, rigHere, rootOf } from './hosts/rig.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'seconds', better: 'less' } as const;

const host = 'h1';
const atOnce = { update_config: { delay: '0s', monitor: '0s' } };

function composeFile(version: string, deploy: object | undefined): string {
  const service = {
    image: testImage,
    // A program that ignores SIGTERM would cost Compose 10 s for each service.
    command: ['sh', '-c', 'trap exit TERM; httpd -f -p 80 -h /www & wait'],
    environment: { VERSION: version },
    healthcheck: { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'], interval: '1s' },
    restart: 'always',
    deploy,
  };
  const web = { ...service, depends_on: { api: { condition: 'service_healthy' } } };
  return JSON.stringify({ services: { api: service, web } });
}

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return measureOnHosts('up', 1, options);
  const samples = options.quick ? 1 : 5;
  await foundCluster({ rig: rigHere(), hosts: [host], servers: 1, program: programOnHosts() });
  const skep = `NODE_COMPILE_CACHE=/root/cache ${programOnHosts().join(' ')} up --yes`;
  const hasPeer = await installCompose(rootOf(host));
  if (!hasPeer) options.say('there is no Docker Compose here, so nothing is compared');
  const ours: number[] = [];
  const theirs: number[] = [];
  // The first round creates the services, and does not count.
  for (let round = 0; round <= samples; round++) {
    ours.push(await change('ours', round, skep, atOnce));
    if (hasPeer) theirs.push(await change('theirs', round, '/root/docker-compose up -d --wait', atOnce));
    options.say(`round ${round}: skep ${ours[round]} s, compose ${theirs[round] ?? '-'} s`);
  }
  const defaults = await change('ours', samples + 1, `CI= script -qec '${skep}' /dev/null`, undefined);
  return {
    ours: { seconds: median(ours.slice(1)), defaults_seconds: defaults },
    peers: hasPeer ? { compose: { seconds: median(theirs.slice(1)) } } : {},
    samples,
  };
}

/** Returns the duration in seconds, timed in the host's shell to exclude the cost of entering the host. */
async function change(
  project: string,
  round: number,
  command: string,
  deploy: object | undefined,
): Promise<number> {
  const folder = `/root/${project}`;
  const version = `${project}-${round}`;
  mkdirSync(rootOf(host) + folder, { recursive: true });
  writeFileSync(`${rootOf(host)}${folder}/compose.yaml`, composeFile(version, deploy));
  const script = `cd ${folder}; LC_ALL=C TIMEFORMAT=%3R; exec 3>&2; { time ${command} >&3 2>&3; } 2>&1`;
  const seconds = Number(await rig(['exec', host, 'bash', '-c', script], 300_000));
  const found = await versionsOf(project);
  if (found.filter((one) => one === version).length !== 2)
    throw new Error(`${command} has returned, but the containers have ${found.join(', ')}`);
  await when('the old containers have stopped', async () => (await versionsOf(project)).length === 2);
  return seconds;
}

async function versionsOf(project: string): Promise<string[]> {
  const { stdout } = await rigHere().shell(host, 'docker inspect -f "{{.Config.Env}}" $(docker ps -q)');
  return stdout.match(new RegExp(`(?<=VERSION=)${project}-\\d+`, 'g')) ?? [];
}
