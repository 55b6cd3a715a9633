/** Scenarios 116 and 117: failed deployments and agent restarts on a bare host. */

import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defaults } from '../../../src/model/defaults.ts';
import type { Playable } from '../definition.ts';
import { loadImage } from '../hosts/images.ts';
import { addHosts, attempt, type } from '../hosts/laptop.ts';
import { bareRig as rig } from '../hosts/rig.ts';
import { containers, json, makeHosts } from './world.ts';

const image = 'skep-test/nginx:1';
const chain = ['db', 'api', 'web', 'proxy'];

/** Each service waits for the previous one to be healthy. */
function writeChain(version: string, crashing?: string): void {
  const services = chain.map((name, index) => [
    name,
    {
      image,
      entrypoint: ['sh', '-c', `trap exit TERM; sleep ${name === crashing ? 8 : 100_000} & wait; exit 1`],
      stop_signal: 'SIGTERM',
      environment: { VERSION: version },
      healthcheck: { test: ['CMD', 'true'], interval: '1s' },
      restart: 'always',
      depends_on: index === 0 ? undefined : { [`${chain[index - 1]}`]: { condition: 'service_healthy' } },
    },
  ]);
  const file = { name: 'chain', services: Object.fromEntries(services) };
  writeFileSync(`${rig.rootOf('h1')}/root/compose.yaml`, JSON.stringify(file));
}

export const crashInChain: Playable = {
  id: 116,
  name: 'crash-in-chain',
  fault: 'Each of four dependent services in turn crashes eight seconds into `skep up --until healthy`',
  outcome: 'The command fails, and that service and its dependants return to their previous version',
  async play(notes) {
    await makeHosts(1);
    await addHosts(notes, ['h1']);
    await loadImage('nginx', ['h1']);
    const up = 'skep up --yes --until healthy';
    writeChain('good');
    await type(notes, up, 'h1');

    for (const [index, name] of chain.entries()) {
      writeChain(name, name);
      const { code, output } = await attempt(notes, up, 'h1');
      notes.holds(`the command fails, and names ${name}`, code === 1 && output.includes(`failed: ${name}:`));

      for (const service of chain.slice(index)) {
        const version = await rig.must('h1', `skep exec chain_${service} -- sh -c 'echo $VERSION'`);
        notes.holds(
          `after ${name} crashes, ${service} runs its previous version`,
          version.trim() === 'good',
          version,
        );
      }
    }

    writeChain('fixed');
    await type(notes, up, 'h1');
  },
};

const startDelayMs = 4 * defaults.presenceTtlMs;

export const slowAgentRestart: Playable = {
  id: 117,
  name: 'slow-agent-restart',
  fault:
    "`systemctl restart skep` takes four times as long as the host's lease. Then the agent is stopped for as long",
  outcome: 'The restart loses no host and replaces no container, whereas the stopped agent counts as lost',
  async play(notes) {
    const hosts = ['h1', 'h2'];
    await makeHosts(hosts.length);
    await addHosts(notes, hosts);
    await loadImage('nginx', hosts);
    await type(notes, `skep run web ${image} -n 2`);
    const before = await containers(hosts);
    const losses = async () =>
      (await json<{ type: string }[]>('skep events')).filter((event) => event.type === 'cell.lost').length;

    const dropIn = '/run/systemd/system/skep.service.d';
    await rig.must(
      'h2',
      `mkdir -p ${dropIn}; printf '[Service]\\nExecStartPre=sleep ${startDelayMs / 1_000}\\n' >${dropIn}/slow.conf`,
    );
    await type(notes, 'systemctl daemon-reload && systemctl restart skep', 'h2');
    await sleep(startDelayMs);
    notes.count('hosts lost during the restart', await losses(), 0);
    notes.holds('the containers are unchanged', (await containers(hosts)) === before);

    await type(notes, 'systemctl stop skep && systemctl start skep', 'h2');
    notes.count('hosts lost during the stop', await losses(), 1, true);
  },
};
