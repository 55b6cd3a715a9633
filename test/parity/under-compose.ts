/** Runs cases with the Docker Compose of this machine, on a host of their own. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../kit/e2e-cluster.ts';
import { rigOf } from '../kit/rig.ts';
import { type Facts, install } from './cases.ts';
import { watch } from './watch.ts';

/**
 * Returns the Compose command line. Ignores the old Python version, the only one in Debian 12, because it parses files
 * differently.
 */
export function findCompose(): readonly string[] | undefined {
  return [['docker', 'compose'], ['docker-compose']].find(([program = '', ...words]) => {
    const { status, stdout } = spawnSync(program, [...words, 'version'], {
      encoding: 'utf8',
      timeout: 60_000,
    });
    return status === 0 && stdout.startsWith('Docker Compose');
  });
}

export async function underCompose(
  [program = '', ...words]: readonly string[],
  cases: readonly string[],
): Promise<Map<string, Facts>> {
  const rig = rigOf({ name: `c${process.pid % 100_000}`, env: { RIG_SHARE: undefined } });
  const folder = mkdtempSync(join(tmpdir(), 'skep-parity-'));
  try {
    await rig.run(['up', '1']);
    // Compose reads the files locally and the engine mounts them on the rig host, so the paths must match.
    await install(rig, ['h1'], cases, folder);
    cpSync(join(rig.rootOf('h1') ?? '', folder), folder, { recursive: true, verbatimSymlinks: true });
    const env = { ...process.env, DOCKER_HOST: `unix://${rig.rootOf('h1')}/run/docker.sock` };
    const compose = async (name: string, ...args: string[]): Promise<void> => {
      const all = [...words, '-f', join(folder, name, 'compose.yml'), ...args];
      const { code, stderr } = await run(program, all, { env, deadlineMs: 300_000 });
      if (code !== 0) throw new Error(`Compose ended ${args.join(' ')} of ${name} with ${code}:\n${stderr}`);
    };

    // Docker briefly removes its isolation rules when it creates a network, so create them all up front.
    for (const name of cases) await compose(name, 'up', '--no-start');
    for (const name of cases) await compose(name, 'up', '-d');
    return await watch(
      { rig, hosts: ['h1'], stop: (name, service) => compose(name, 'stop', service) },
      cases,
    );
  } finally {
    rmSync(folder, { recursive: true });
    await rig.run(['down']);
  }
}
