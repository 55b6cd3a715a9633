/** The cases in `cases/`, and their recorded results under Compose. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Rig } from '../kit/rig.ts';

const casesFolder = fileURLToPath(new URL('cases', import.meta.url));
const imageScript = fileURLToPath(new URL('../../scripts/debian-image.sh', import.meta.url));

/** Observed values, keyed by `PROBE, NAME`. */
export type Facts = Readonly<Record<string, string>>;

export const allCases = readdirSync(casesFolder).filter((name) => !name.includes('.'));

/** Not recorded: `machine`, whose results depend on the machine, and `databases`, whose images are slow to build. */
export const recordedCases = allCases.filter((name) => !['machine', 'databases'].includes(name));

export const probesOf = (name: string): string[] =>
  readdirSync(join(casesFolder, name, 'probes')).map((file) => file.replace(/\.sh$/, ''));

const recordFile = (name: string): string => join(casesFolder, name, 'under-compose.txt');

export const parseFacts = (text: string): Facts =>
  Object.fromEntries([...text.matchAll(/^(.+?): ?(.*)$/gm)].map(([, fact, value]) => [fact, value]));

export const formatFacts = (facts: Facts): string =>
  Object.entries(facts)
    .map(([fact, value]) => `${`${fact}: ${value}`.trimEnd()}\n`)
    .sort()
    .join('');

export const recordOf = (name: string): Facts =>
  parseFacts(existsSync(recordFile(name)) ? readFileSync(recordFile(name), 'utf8') : '');

export const writeRecord = (name: string, facts: Facts): void =>
  writeFileSync(recordFile(name), formatFacts(facts));

/** Loads the cases' images on all hosts, and copies their files to `folder` on the first. */
export async function install(rig: Rig, hosts: readonly string[], cases: readonly string[], folder: string) {
  const [first = ''] = hosts;
  const root = rig.rootOf(first) ?? '';
  const files = cases.map((name) => readFileSync(join(casesFolder, name, 'compose.yml'), 'utf8'));
  const env = { ...process.env, DOCKER_HOST: `unix://${root}/run/docker.sock` };
  for (const image of new Set(['tools', ...(files.join().match(/(?<=skep-test\/)\w+/g) ?? [])])) {
    const file = execFileSync('sh', [imageScript, image], { env, encoding: 'utf8', timeout: 600_000 });
    await rig.run(['load', file.trim(), ...hosts]);
  }
  cpSync(casesFolder, join(root, folder), { recursive: true });
  await rig.must(
    first,
    `for file in '${folder}'/*/prepare.sh; do cd "\${file%/*}" && sh -e "$file" || exit; done`,
  );
}
