/**
 * `npm run parity -- [CASE…] [--record] [--verbose]`: runs the cases under Docker Compose and under Skep, and compares
 * what their processes see. `--record` writes down what Compose shows, for CI.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setup } from '../kit/owned-run.ts';
import { buildProgram } from '../kit/program.ts';
import { whyNoHosts } from '../kit/rig.ts';
import { allCases, probesOf, recordedCases, recordOf, writeRecord } from './cases.ts';
import { differences } from './differences.ts';
import { faultsOf, unequal } from './judge.ts';
import { findCompose, underCompose } from './under-compose.ts';
import { underSkep } from './under-skep.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { record: { type: 'boolean' }, verbose: { type: 'boolean' } },
});
const cases = positionals.length > 0 ? positionals : allCases;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

function refuse(reason: string): never {
  process.stderr.write(`parity: ${reason}\n`);
  process.exit(2);
}

const noCompose = `it needs "docker compose" or "docker-compose", version 2 or later. To get one:
  Debian 13:    apt-get install docker-compose
  conda-forge:  micromamba create -y -p DIR -c conda-forge docker-compose, and put DIR/bin on the PATH`;

if (cases.some((name) => !allCases.includes(name))) refuse(`the cases are ${allCases.join(', ')}`);
const compose = findCompose() ?? refuse(noCompose);
const noHosts = await whyNoHosts();
if (noHosts !== undefined) refuse(noHosts);

const endRun = setup();
try {
  print(`Under ${compose.join(' ')}: ${cases.join(', ')}`);
  const theirs = await underCompose(compose, cases);
  const recorded = cases.filter((name) => recordedCases.includes(name));
  for (const name of flags.record ? recorded : []) writeRecord(name, theirs.get(name) ?? {});
  print('Under Skep');
  const program = join(tmpdir(), 'program');
  await buildProgram(program);
  const ours = await underSkep(cases, join(program, 'skep.mjs'));
  for (const [name, skep] of ours) {
    const facts = theirs.get(name) ?? {};
    const stale = recorded.includes(name) ? unequal(facts, recordOf(name)) : [];
    const faults = [
      ...stale.map(
        (fact) => `${fact}: Compose shows ${JSON.stringify(facts[fact])}, which is not in its record`,
      ),
      ...faultsOf(probesOf(name), facts, skep, differences),
    ];
    const counts = `${Object.keys(facts).length} facts, ${unequal(facts, skep.facts).length} differ`;
    print(`${faults.length === 0 ? 'ok  ' : 'FAIL'} ${name}: ${counts}`);
    for (const fault of faults) print(`       ${fault}`);
    if (flags.verbose) print(`${skep.said}${JSON.stringify(skep.facts, undefined, 2)}`);
    if (faults.length > 0) process.exitCode = 1;
  }
} finally {
  await endRun();
}
