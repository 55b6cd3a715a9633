/** Scenario 93: crun, gVisor, Docker's userns-remap and a rootless cell, on three dedicated hosts. */

import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildProgram } from '../../kit/program.ts';
import { type Rig, rigOf } from '../../kit/rig.ts';
import type { Playable } from '../definition.ts';
import { rigName } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';
import { hostScript, prepareHosts } from './hosts.ts';
import { cleanup, type Probe, preparation, probeLists } from './probes.ts';

export const isolationRow: Playable = {
  id: 93,
  name: 'isolation',
  fault: 'Containers run with crun, gVisor, `userns-remap` and rootless Podman',
  outcome:
    'The [supported features](../reference/containers.md#isolation) work, and the rest are rejected with a reason',
  play: playIsolation,
};

const checkout = fileURLToPath(new URL('../../..', import.meta.url)).replace(/\/$/, '');
const cache = process.env['SKEP_ENGINES'] ?? '/var/tmp/skep-engines';

async function probe(rig: Rig, notes: Notes, probes: readonly Probe[]): Promise<void> {
  for (const { what, host = 'h1', script, shows } of probes) {
    const { stdout } = await rig.shell(host, `exec 2>&1 </dev/null; ${script}`);
    notes.holds(what, shows.test(stdout), stdout.trim().slice(-600));
  }
}

async function playIsolation(notes: Notes): Promise<void> {
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync('/var/tmp/skep-isolation-');
  const rig = rigOf({
    name: rigName,
    network: '10.77.0',
    env: { RIG_SHARE: `${checkout} ${cache} ${folder}` },
  });
  try {
    execFileSync(hostScript, ['fetch'], { stdio: ['ignore', 2, 2], timeout: 600_000 });
    await buildProgram(join(folder, 'dist'));
    // The checkout may be in a home directory that other users cannot access.
    cpSync(process.execPath, join(folder, 'node'));
    chmodSync(folder, 0o755);
    await rig.run(['up', '3']);
    await rig.run(['weigh', '8']);
    await prepareHosts(rig, [join(folder, 'node'), join(folder, 'dist/skep.mjs')]);
    await rig.must('h1', preparation);
    await Promise.all(probeLists.map((probes) => probe(rig, notes, probes)));
    await rig.must('h1', cleanup);
    await checkQuiet(notes, await listRigHosts(rig));
  } finally {
    await rig.attempt(['down']);
    rmSync(folder, { recursive: true });
  }
}
