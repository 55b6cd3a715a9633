/**
 * `npm run parity -- [CASE…] [--record] [--verbose]` runs the cases under Docker Compose and Skep, and compares what
 * their commands do and their processes see. `--record` saves Compose's results for CI.
 */

import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { setup } from '../kit/owned-run.ts';
import { buildProgram } from '../kit/program.ts';
import { whyNoHosts } from '../kit/rig.ts';
import { allCases, type Facts, probesOf, recordedCases, recordOf, writeRecord } from './cases.ts';
import { commandCases, commandRecordOf, startCommandHost, writeCommandRecord } from './commands.ts';
import { differences } from './differences.ts';
import { faultsOf, unequal } from './judge.ts';
import { findCompose, underCompose } from './under-compose.ts';
import { type UnderSkep, underSkep } from './under-skep.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { record: { type: 'boolean' }, verbose: { type: 'boolean' } },
});
const known = [...allCases, ...commandCases];
const cases = positionals.length > 0 ? positionals : known;
const casesAtOnce = 4;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

function refuse(reason: string): never {
  process.stderr.write(`parity: ${reason}\n`);
  process.exit(2);
}

const noCompose = `it needs "docker compose" or "docker-compose", version 2 or later. To get one:
  Debian 13:    apt-get install docker-compose
  conda-forge:  micromamba create -y -p DIR -c conda-forge docker-compose, and put DIR/bin on the PATH`;

if (cases.some((name) => !known.includes(name))) refuse(`the cases are ${known.join(', ')}`);
const compose = findCompose() ?? refuse(noCompose);
const noHosts = await whyNoHosts();
if (noHosts !== undefined) refuse(noHosts);

/** @param record undefined if the case has none */
function report(
  name: string,
  probes: readonly string[],
  facts: Facts,
  record: Facts | undefined,
  skep: UnderSkep,
): void {
  const faults = [
    ...unequal(facts, record ?? facts).map(
      (fact) => `${fact}: Compose shows ${JSON.stringify(facts[fact])}, which is not in its record`,
    ),
    ...faultsOf(probes, facts, skep, differences),
  ];
  const counts = `${Object.keys(facts).length} facts, ${unequal(facts, skep.facts).length} differ`;
  print(`${faults.length === 0 ? 'ok  ' : 'FAIL'} ${name}: ${counts}`);
  for (const fault of faults) print(`       ${fault}`);
  if (flags.verbose) print(`${skep.said}${JSON.stringify(skep.facts, undefined, 2)}`);
  if (faults.length > 0) process.exitCode = 1;
}

async function compareContainers(names: readonly string[], bundle: string): Promise<void> {
  const theirs = await underCompose(compose, names);
  for (const [name, skep] of await underSkep(names, bundle)) {
    const [facts = {}, isRecorded] = [theirs.get(name), recordedCases.includes(name)];
    if (flags.record && isRecorded) writeRecord(name, facts);
    report(name, probesOf(name), facts, isRecorded ? recordOf(name) : undefined, skep);
  }
}

async function compareCommands(names: readonly string[], bundle: string): Promise<void> {
  const host = await startCommandHost(bundle, compose);
  const waiting = names.values();
  const work = async (): Promise<void> => {
    for (const name of waiting) {
      const { facts, said } = await host.run('compose', name);
      if (flags.record) writeCommandRecord(name, facts);
      report(name, [name], facts, commandRecordOf(name), await host.run('skep', name));
      if (flags.verbose) print(`Under Compose:\n${said}`);
    }
  };
  try {
    await Promise.all(Array.from({ length: casesAtOnce }, work));
  } finally {
    await host.remove();
  }
}

const endRun = setup();
try {
  print(`Comparing ${cases.length} cases with ${compose.join(' ')}`);
  const bundle = join(tmpdir(), 'program/skep.mjs');
  await buildProgram(dirname(bundle));

  const { commands, containers } = Object.groupBy(cases, (name) =>
    commandCases.includes(name) ? 'commands' : 'containers',
  );
  if (commands) await compareCommands(commands, bundle);
  if (containers) await compareContainers(containers, bundle);
} finally {
  await endRun();
}
