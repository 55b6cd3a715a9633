/** The rig's client acts as the README's laptop. It has a checkout and can log in to bare hosts. */
import { checkout } from '../../kit/install/install.ts';
import type { Notes } from '../notes.ts';
import { nextVersion } from './releases.ts';
import { must, shell } from './rig.ts';

export const laptop = 'client';

/** Runs a command on the laptop or a host. Returns its exit status and combined output. */
export async function attempt(
  notes: Notes,
  command: string,
  host = laptop,
): Promise<{ code: number; output: string }> {
  const { code, stdout } = await shell(host, `exec 2>&1; ${command}`, 900_000);
  notes.say(`${host}# ${command}\n${stdout.trimEnd()}`);
  return { code: code ?? -1, output: stdout };
}

export async function type(notes: Notes, command: string, host = laptop): Promise<string> {
  const { code, output } = await attempt(notes, command, host);
  if (code !== 0) throw new Error(`${command}: status ${code}: ${output.slice(-1_000)}`);
  return output;
}

/** Points `skep` on the laptop at the checkout in `directory`. */
export async function useCheckout(directory = checkout): Promise<void> {
  await must(laptop, `ln -sf ${directory}/bin/skep /usr/local/bin/`);
}

async function copyAsNextVersion(): Promise<void> {
  await must(
    laptop,
    `set -e; rm -rf next; mkdir next; cd ${checkout}; cp -r --parents bin src scripts packaging docs install.sh LICENSE ~/next
    ln -s $PWD/node_modules ~/next/; sed 's/"version": ".*"/"version": "${nextVersion}"/' package.json >~/next/package.json`,
  );
}

/** Points `skep` on the laptop at a copy of this checkout with the next version number. */
export async function useNextVersion(): Promise<void> {
  await copyAsNextVersion();
  await useCheckout('/root/next');
}

/** Builds a release file of the next version on the laptop, signed with the key that `skep host add` stored on h1. */
export async function packNextVersion(notes: Notes): Promise<string> {
  await copyAsNextVersion();
  await must(laptop, 'scp -q h1:/etc/skep/release-key.pem next/key.pem');
  await type(notes, 'cd next; SKEP_RELEASE_KEY=key.pem sh scripts/node.sh scripts/release.ts --fast');
  return `next/dist-release/skep-${nextVersion}-linux-${process.arch}.run`;
}

export const addHosts = (notes: Notes, hosts: readonly string[]): Promise<string> =>
  type(notes, `skep host add ${hosts.map((host) => `root@${host}`).join(' ')} --yes`);
