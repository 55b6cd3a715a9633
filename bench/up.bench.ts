/**
 * Changes one variable in a chain of services, each of which waits for the previous one to be healthy. Skep and Docker
 * Compose alternate with the same file on one rig host, timed end to end.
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

interface Chain {
  readonly length: number;
  readonly deploy?: object;
}

const chains: Record<string, Chain> = {
  seconds: { length: 2, deploy: atOnce },
  defaults_seconds: { length: 2 },
  chain_of_four_seconds: { length: 4 },
};

function composeFile(version: string, { length, deploy }: Chain): string {
  const service = {
    image: testImage,
    // A program that ignores SIGTERM would cost Compose 10 s for each service.
    command: ['sh', '-c', 'trap exit TERM; httpd -f -p 80 -h /www & wait'],
    environment: { VERSION: version },
    healthcheck: { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'], interval: '1s' },
    restart: 'always',
    deploy,
  };
  const services = Array.from({ length }, (_, index) => [
    `s${index}`,
    {
      ...service,
      depends_on: index === 0 ? undefined : { [`s${index - 1}`]: { condition: 'service_healthy' } },
    },
  ]);
  return JSON.stringify({ services: Object.fromEntries(services) });
}

export async function measure(options: BenchOptions): Promise<Measured> {
  if (!isOnHosts()) return measureOnHosts('up', 1, options);
  const samples = options.quick ? 1 : 5;
  await foundCluster({ rig: rigHere(), hosts: [host], servers: 1, program: programOnHosts() });
  const skep = `NODE_COMPILE_CACHE=/root/cache ${programOnHosts().join(' ')} up --yes --until healthy`;
  const hasPeer = await installCompose(rootOf(host));
  if (!hasPeer) options.say('there is no Docker Compose here, so nothing is compared');

  const figures = { skep: {} as Record<string, number>, compose: {} as Record<string, number> };
  let version = 0;
  for (const [figure, chain] of Object.entries(chains)) {
    const ours: number[] = [];
    const theirs: number[] = [];
    // The first round creates the services, and does not count.
    for (let round = 0; round <= samples; round++, version++) {
      ours.push(await change('ours', version, skep, chain));
      if (hasPeer) theirs.push(await change('theirs', version, '/root/docker-compose up -d --wait', chain));
      options.say(`${figure}, round ${round}: skep ${ours[round]} s, compose ${theirs[round] ?? '-'} s`);
    }

    figures.skep[figure] = median(ours.slice(1));
    if (hasPeer) figures.compose[figure] = median(theirs.slice(1));
  }
  return { ours: figures.skep, peers: hasPeer ? { compose: figures.compose } : {}, samples };
}

/** Returns the duration in seconds, timed in the host's shell to exclude the cost of entering the host. */
async function change(project: string, round: number, command: string, chain: Chain): Promise<number> {
  const folder = `/root/${project}`;
  const version = `${project}-${round}`;
  mkdirSync(rootOf(host) + folder, { recursive: true });
  writeFileSync(`${rootOf(host)}${folder}/compose.yaml`, composeFile(version, chain));
  const script = `cd ${folder}; LC_ALL=C TIMEFORMAT=%3R; exec 3>&2; { time ${command} >&3 2>&3; } 2>&1`;
  const seconds = Number(await rig(['exec', host, 'bash', '-c', script], 300_000));
  const found = await versionsOf(project);
  if (found.filter((one) => one === version).length !== chain.length)
    throw new Error(`${command} has returned, but the containers have ${found.join(', ')}`);
  await when(
    'the old containers have stopped',
    async () => (await versionsOf(project)).length === chain.length,
  );
  return seconds;
}

async function versionsOf(project: string): Promise<string[]> {
  const { stdout } = await rigHere().shell(host, 'docker inspect -f "{{.Config.Env}}" $(docker ps -q)');
  return stdout.match(new RegExp(`(?<=VERSION=)${project}-\\d+`, 'g')) ?? [];
}
