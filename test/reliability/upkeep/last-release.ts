/**
 * Scenario 112: the last release, built from its commit, runs an application. It is upgraded to this checkout and then
 * rolled back.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import type { Playable } from '../definition.ts';
import { laptop, type, useCheckout } from '../hosts/laptop.ts';
import { version } from '../hosts/releases.ts';
import { fileOn, must, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';
import { checkShop, containers, hosts, installShop, makeHosts, sql, underLoad } from './world.ts';

/** The release before the version in package.json. Change both together. */
const releasedCommit = 'e526043b1';
const releasedCheckout = '/root/released';

export const upgradeFromRelease: Playable = {
  id: 112,
  name: 'upgrade-from-release',
  fault: 'Three hosts are upgraded from the last release and rolled back, under load',
  outcome: 'No container restarts, and each release can update an application stored by the other',
  headline: /requests, failed/,
  packages: ['git'],
  async play(notes) {
    await makeHosts(hosts.length);
    await useRelease();
    const released = (await type(notes, 'skep --version')).trim();
    if (released === version) throw new Error(`${version} is released. Raise the version in package.json`);
    await installShop(notes);
    await underLoad(notes, async () => {
      await useCheckout();
      await changeRelease(notes, 'skep upgrade --yes', version);
      await update(notes, version);
      await sql('CREATE TABLE later AS SELECT 112 AS id');
      await checkQuiet(notes, await listRigHosts(usualRig));

      await changeRelease(notes, 'skep upgrade --rollback --yes', released);
      await useCheckout(releasedCheckout);
      await update(notes, released);
    });
    notes.holds('a row from after the upgrade is there', (await sql('SELECT id FROM later')) === '112');
  },
};

/** Makes a released commit the laptop's `skep`. The laptop reaches no registry, so npm runs on this machine. */
export async function useRelease(commit = releasedCommit): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-released-'));
  const script = `git -C "$1" archive ${commit} | tar -xC "$2"; cd "$2"
    npm ci --prefer-offline --no-audit --no-fund; rm -rf "$3"; cp -a . "$3"`;
  const words = [
    '-euo',
    'pipefail',
    '-c',
    script,
    'bash',
    checkout,
    directory,
    fileOn(laptop, releasedCheckout),
  ];
  const { code, stderr } = await run('bash', words, { deadlineMs: 900_000 });
  rmSync(directory, { recursive: true });
  if (code !== 0)
    throw new Error(`${commit} could not be built. A shallow clone needs git fetch --unshallow.\n${stderr}`);
  await useCheckout(releasedCheckout);
}

/** The version of the running agent, which may differ from the one that the `current` link names. */
export async function agentVersion(host: string): Promise<string> {
  const ask =
    'd=$(dirname $(readlink /proc/$(systemctl show -P MainPID skep)/exe)); $d/node $d/skep.mjs --version';
  return (await must(host, ask)).trim();
}

async function changeRelease(notes: Notes, command: string, wanted: string): Promise<void> {
  const before = await containers(hosts);
  await type(notes, command);
  const found = await Promise.all(hosts.map(agentVersion));
  notes.count(`agents that do not run ${wanted}`, found.filter((one) => one !== wanted).length, 0);
  const after = await containers(hosts);
  notes.holds(`the same containers run under ${wanted}`, after === before, `${before} → ${after}`);
  await checkShop(notes, `under ${wanted}`);
}

async function update(notes: Notes, release: string): Promise<void> {
  await type(notes, `EDITION=${release} skep up --yes`);
  const edition = await type(
    notes,
    `for i in 0 1 2; do skep exec shop_web/$i -- sh -c 'echo $EDITION'; done`,
  );
  notes.holds(`${release} updates all instances of web`, edition === `${release}\n`.repeat(3), edition);
}
