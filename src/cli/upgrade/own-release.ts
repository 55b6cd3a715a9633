/** `skep upgrade` without a file: the release of this command, signed with the key that the servers keep. */

import type { KeyObject } from 'node:crypto';
import { join } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { allPages } from '../../client/pages.ts';
import type { Cli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';
import type { Arch } from '../hosts/core/facts.ts';
import { loginsOf } from '../hosts/logins.ts';
import {
  fromAny,
  pinnedKeyOn,
  serverLogins,
  type Visited,
  type Visits,
  withVisits,
} from '../hosts/members.ts';
import { inScratch, makeRelease, ownProgram } from '../hosts/release.ts';
import { openReleaseFile, type ReleaseFile } from './release-file.ts';

const arches: readonly Arch[] = ['x64', 'arm64'];

/** The files last as long as `work`. There are none when every host has this version. */
export async function withOwnRelease<T>(
  cli: Cli,
  via: readonly string[],
  work: (files: readonly ReleaseFile[]) => Promise<T>,
): Promise<T> {
  const { client, signal, io } = cli;
  const cells = await allPages((after) =>
    client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }),
  );
  const due = cells.map(({ presence }) => presence).filter(({ version }) => version !== io.version);
  const newer = due.find(({ version }) => version.localeCompare(io.version, 'en', { numeric: true }) > 0);
  if (newer !== undefined) {
    throw new SkepError(
      'InvalidStateTransition',
      `${newer.cellId} runs ${escapeText(newer.version)}, and this skep is only ${io.version}`,
      {
        hint: 'upgrade this skep first',
      },
    );
  }
  if (due.length === 0) return await work([]);
  const { clusterId } = await client.call('status', {}, { signal });
  const logins = loginsOf(io, clusterId);
  const servers = via.length > 0 ? via : await serverLogins(cli, clusterId, 'root@');
  return await inScratch(async (folder) => {
    const files = await withVisits(cli, async (visits) => {
      const key = await keyOf(cli, visits, clusterId, servers);
      const program = await ownProgram(cli);
      const made: ReleaseFile[] = [];
      for (const arch of arches.filter((one) => due.some((cell) => cell.arch === one))) {
        cli.note(`Packing Skep ${program.version} for linux-${arch}…`);
        const others = due
          .filter((cell) => cell.arch === arch)
          .flatMap(({ cellId }) => logins.get(cellId) ?? []);
        const { remote } = await hostWith(cli, visits, clusterId, arch, [...servers, ...others]);
        const path = join(folder, `skep-${program.version}-linux-${arch}.run`);
        await writeDurably(path, (await makeRelease(cli, program, { arch, etcdFrom: remote, key })).bytes);
        made.push(await openReleaseFile(path));
      }
      return made;
    });
    return await work(files);
  });
}

function keyOf(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  destinations: readonly string[],
): Promise<KeyObject> {
  return fromAny(cli, visits, {
    clusterId,
    destinations,
    none: 'no server gave the key that signs upgrades',
    hint: "name a host that keeps it with --via USER@HOST. If 'skep host add' did not make this cluster, name a release file",
    async ask(host) {
      const key = await pinnedKeyOn(host);
      if (key === undefined) throw new Error('it does not keep the key that it has pinned');
      return key;
    },
  });
}

function hostWith(
  cli: Cli,
  visits: Visits,
  clusterId: string,
  arch: Arch,
  destinations: readonly string[],
): Promise<Visited> {
  return fromAny(cli, visits, {
    clusterId,
    destinations,
    none: `the release for linux-${arch} keeps the etcd of such a host, and none answers over ssh`,
    hint: 'name one with another --via USER@HOST',
    ask: (host) =>
      host.facts.arch === arch ? Promise.resolve(host) : Promise.reject(new Error('it has another CPU')),
  });
}
