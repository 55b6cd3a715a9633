/**
 * Installs a new etcd without the signing key. Agents only accept signed releases, so this needs root on every host, as
 * `skep host add` does. Each host keeps the key that it has pinned.
 */
import { SkepError } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import { install, upload } from '../hosts/install.ts';
import { loginsOf } from '../hosts/logins.ts';
import { fromAny, type Visited, type Visits } from '../hosts/members.ts';
import { type Etcd, makeRelease, ownProgram, type Release } from '../hosts/release.ts';
import type { Cli } from '../session/cli.ts';
import type { DirectInstall } from './host.ts';

/**
 * Logs in to the `cells` that are not in `known`.
 * @throws Unavailable on the first failure
 */
export async function visitRemaining(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  cells: readonly CellPresence[],
  known: readonly Visited[],
): Promise<Visited[]> {
  const logins = loginsOf(cli.io, clusterId);
  const hosts: Visited[] = [];
  for (const { cellId, address, outerAddress = address } of cells) {
    if (known.some(({ facts }) => facts.name === cellId)) continue;

    const host = await fromAny(cli, visits, {
      clusterId,
      destinations: [logins.get(cellId) ?? `root@${outerAddress}`],
      none: `cannot log in to ${cellId}. Without the signing key, upgrading etcd requires SSH access to every host`,
      hint: 'add --via USER@HOST for each host, or set SKEP_RELEASE_KEY to the private key file that signed the installed release',
      ask: (found) =>
        found.facts.name === cellId
          ? Promise.resolve(found)
          : Promise.reject(new Error(`this address belongs to ${found.facts.name}`)),
    });
    hosts.push(host);
  }
  return hosts;
}

/** Packages a release for each combination of CPU and pinned key. */
export async function prepareSshInstall(
  cli: Cli,
  hosts: readonly Visited[],
  etcds: readonly Etcd[],
  permitsEtcdUpgrade: boolean,
): Promise<DirectInstall> {
  const program = await ownProgram(cli);
  const kindOf = ({ facts }: Visited): string => `${facts.arch} ${facts.pinned}`;
  const releases = new Map<string, Release>();
  for (const etcd of etcds) {
    cli.note(packagingNote(program.version, etcd));
    for (const host of hosts) {
      if (host.facts.arch !== etcd.arch || releases.has(kindOf(host))) continue;
      const options = { etcd, key: undefined, pinned: host.facts.pinned, permitsEtcdUpgrade };
      releases.set(kindOf(host), await makeRelease(cli, program, options));
    }
  }
  cli.note(
    'No signing key was found, so Skep will install an unsigned release as root over SSH. Each host keeps its trusted signing key.',
  );

  return {
    arches: etcds.map(({ arch }) => arch),
    async run(name, isCheck) {
      const host = hosts.find(({ facts }) => facts.name === name);
      const release = host && releases.get(kindOf(host));
      if (host === undefined || release === undefined)
        throw new SkepError('ResourceConflict', 'the host connected after the upgrade was prepared');

      const quiet = (): void => undefined;
      await upload(cli, host.remote, release, quiet);
      const words = isCheck ? ['--check', '--yes'] : ['--yes'];
      for (const note of await install(cli, host.remote, { release, words }, quiet))
        cli.note(`${name}: ${note}`);
    },
  };
}

export const packagingNote = (version: string, etcd: Etcd): string =>
  `Packaging Skep ${version} for linux-${etcd.arch}, with etcd ${etcd.version} from ${etcd.from}…`;
