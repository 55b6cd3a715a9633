/** Scenario 70: nginx with `resolver` finds its own application's `db` on another host, despite faults on nginx's host. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../kit/wait.ts';
import { startAgent, stopAgent } from '../hosts/cluster.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { types } from '../hosts/operator.ts';
import { addressOf, must, rig, rootOf, shell } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const [frontHost, dbHost] = ['h4', 'h5'];
const ports = [8071, 8072];

/** The name servers and the name to resolve, by URL path. */
const waysOf = (application: string) => ({
  docker: ['127.0.0.11', 'db'],
  listed: ['198.19.0.1 198.19.0.2', 'db'],
  container: ['127.0.0.11', `${application}-db-1`],
  network: ['127.0.0.11', `db.${application}_default`],
});

async function up(row: Row, application: string, port: number): Promise<void> {
  const locations = Object.entries(waysOf(application)).map(
    ([path, [servers, name]]) =>
      `location /${path} { resolver ${servers} valid=1s; set $to http://${name}; proxy_pass $to; }`,
  );
  const service = (name: string, host: string) => ({
    image: imageOf('nginx'),
    pull_policy: 'never',
    volumes: [`./${name}.conf:/etc/nginx/conf.d/default.conf:ro`],
    deploy: { placement: { constraints: [`node.hostname == ${host}`] } },
  });
  const services = {
    db: service('db', dbHost),
    front: { ...service('front', frontHost), ports: [`${port}:80`] },
  };
  const files = {
    'compose.yml': JSON.stringify({ services }),
    'db.conf': `server { listen 80; return 200 ${application}; }`,
    'front.conf': `server { listen 80; ${locations.join(' ')} }`,
  };
  const folder = join(rootOf('h1') ?? '', 'root', application);
  mkdirSync(folder);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  for (const name of Object.keys(services)) row.replaced.add(`${application}_${name}`);
  await types(row, `cd ${application}; skep up --yes`);
}

/** Waits for nginx's DNS cache to expire, then counts the wrong responses. */
async function wrongAnswers(row: Row, applications: readonly string[]): Promise<number> {
  await row.wait(2_500);
  let wrong = 0;
  for (const [at, application] of applications.entries()) {
    for (const path of Object.keys(waysOf(application))) {
      const { stdout } = await shell(
        'client',
        `curl -s -m 10 http://${addressOf(frontHost)}:${ports[at]}/${path}`,
      );
      if (stdout.trim() !== application) wrong += 1;
    }
  }
  return wrong;
}

export const plainNames: RowDefinition = {
  id: 70,
  name: 'plain-names',
  fault:
    'nginx resolves a name used by two applications, without the agent, after a Docker restart and after a power failure',
  outcome: 'Every cross-host request reaches the right application',
  headline: /wrong answers/,
  hasLoad: false,
  async play(row) {
    await loadImage('nginx', ['h1', frontHost, dbHost]);
    const applications = ports.map((port) => `${row.prefix}-${port}`);
    for (const [at, port] of ports.entries()) await up(row, applications[at] ?? '', port);
    const check = async (when: string) =>
      row.count(`wrong answers ${when}`, await wrongAnswers(row, applications), 0);
    await check('at first');
    await stopAgent(frontHost);
    await check('without the agent');
    await rig('restart-docker', frontHost);
    await check('after a restart of Docker, still without the agent');
    await startAgent(frontHost);
    await row.lab.cluster.whole();
    const start = await row.cutPower(frontHost);
    await start();
    await row.lab.cluster.whole();
    for (const port of ports)
      await eventually('nginx is back', () =>
        must('client', `curl -s -m 2 http://${addressOf(frontHost)}:${port}/`),
      );
    await check('after a power cut');
    for (const application of applications) await types(row, `skep down ${application} --yes`);
  },
};
