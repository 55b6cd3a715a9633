/** Three bare hosts that the application failover scenarios share, so that Skep is installed only once. */
import { existsSync, writeFileSync } from 'node:fs';
import type { ApplicationRow } from '../../../src/api/applications/application-shapes.ts';
import { Application } from '../apps/application.ts';
import type { Testbed } from '../definition.ts';
import { listVolumes, poll } from '../failover/shop.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { clientNetwork, fileOn, must } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { ownBareHosts } from '../testbeds.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';

export const maxLossMs = 180_000;

export const threeBareHosts: Testbed = {
  name: 'three bare hosts',
  packages: [...ownBareHosts.packages, 'git', 'tmux', 'python3-aiosmtpd'],
  isShared: true,
  async enter() {
    await makeHosts(hosts.length);
    return ['nsenter', `--net=${clientNetwork}`];
  },
};

const listApplications = async (host = 'h1'): Promise<ApplicationRow[]> =>
  JSON.parse(await must(host, 'skep apps -o json')) as ApplicationRow[];

/** Installs Skep, or removes the applications of the previous scenario. */
export async function resetCluster(notes: Notes): Promise<void> {
  if (!existsSync(fileOn('h1', 'etc/skep/agent.yaml'))) await addHosts(notes, hosts);

  for (const { name } of await listApplications()) {
    await type(notes, `skep down ${name} --forget --yes`, 'h1');
    await must(laptop, `rm -rf ${name}`);
  }
  for (const { text } of await listVolumes()) await type(notes, `skep volume rm ${text} --yes`, 'h1');
}

/** @param override the project's compose.override.yaml */
export async function deploy(
  notes: Notes,
  name: Application['name'],
  override?: object,
): Promise<Application> {
  const application = new Application(name);
  await application.prepare();

  await must(laptop, `sed -i 's/^FAILOVER=.*/FAILOVER=${maxLossMs / 60_000}m/' ${name}/.env`);
  if (override) writeFileSync(fileOn(laptop, `root/${name}/compose.override.yaml`), JSON.stringify(override));

  await application.deploy(notes);
  return application;
}

/** A Compose override that mirrors PostgreSQL although its application also has files. */
export const withMirror = { 'x-skep': { failover: { maxLoss: `${maxLossMs / 60_000}m`, mirror: true } } };

export const waitForProtection = (host?: string): Promise<void> =>
  poll('every application is protected', async () => {
    const waiting = (await listApplications(host)).find(({ failover }) => failover?.state !== 'protected');
    if (waiting !== undefined) throw new Error(JSON.stringify(waiting.failover));
  });
