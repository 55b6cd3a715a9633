/**
 * The application of scenario 104: `web` on each host, and `db` behind NAT. Their responses contain a marker to search for.
 */
import { writeFileSync } from 'node:fs';
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import { fileOn } from '../hosts/rig.ts';
import { rig, skep } from './world.ts';

export const secretWord = 'PLAIN-WORDS-OF-A-SERVICE';
export const publishedPort = 8088;
export const hostPort = 8089;
export const bigBytes = 1_000_000;

const serves = (text: string): string =>
  JSON.stringify([
    'sh',
    '-c',
    `mkdir -p /tmp/w; echo ${text} >/tmp/w/index.html; yes ${secretWord} | head -c ${bigBytes} >/tmp/w/big; exec httpd -f -p 80 -h /tmp/w`,
  ]);

const composeFile = (version: number): string => `name: shop
services:
  web:
    image: ${testImage}
    init: true
    command: ${serves(`${secretWord} web ${version}`)}
    ports: ["${publishedPort}:80"]
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 2s, timeout: 10s, start_period: 120s, start_interval: 2s}
    deploy: {replicas: 4, update_config: {order: start-first}}
  db:
    image: ${testImage}
    init: true
    command: ${serves(`${secretWord} db`)}
    expose: ["80"]
    deploy: {placement: {constraints: [node.hostname==h4]}}
  probe:
    image: ${testImage}
    init: true
    command: [sleep, "100000"]
    deploy: {mode: global}
`;

export async function bringUp(version: number): Promise<void> {
  writeFileSync(fileOn('client', 'root/compose.yaml'), composeFile(version));
  await skep('up --yes');
}

/** Runs a command in the probe container on this host. Uses Docker directly, so it needs no server. */
export const fromContainer = (host: string, command: string): Promise<string> =>
  rig.must(
    host,
    `docker exec $(docker ps -q --filter label=skep.guid=shop_probe | head -n 1) sh -c '${command}'`,
  );

export const fromLaptop = (url: string, more = ''): Promise<string> =>
  rig.must('client', `curl -fsS --max-time 5 ${more} ${url}`);

/** Waits until containers on these hosts reach both services, ten times in a row. */
export async function served(from: readonly string[]): Promise<void> {
  const both = 'timeout 5 wget -qO- http://db/ && timeout 5 wget -qO- http://web/';
  await Promise.all(
    from.map((host) =>
      eventually(`${host} reaches web and db`, () =>
        fromContainer(host, `for n in 1 2 3 4 5 6 7 8 9 10; do ${both} || exit 1; done`),
      ),
    ),
  );
}
