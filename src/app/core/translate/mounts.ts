/** What a service mounts: volumes, folders of the hosts, files and folders of the project, and memory. */

import { slugOf } from '../../../model/application-names.ts';
import { hostMountRefusal } from '../../../model/host-mounts.ts';
import type { Mount as LrpMount } from '../../../model/mount.ts';
import { cleanPath } from '../read/paths.ts';
import type { Mount } from '../read/project.ts';
import { localPathOf } from './disk.ts';
import { type Carried, carry } from './files.ts';
import { isGlobal, type Job, type Member, replicasOf } from './job.ts';
import { cut, type Spot } from './spot.ts';
import type { Volumes } from './volumes.ts';

export interface Mounted {
  readonly mounts: LrpMount[];
  readonly tmpfs: { path: string; options: string | undefined }[];
  readonly carried: Carried[];
  /** It writes to a folder of its host, so it must stay on that host. */
  isSticky: boolean;
}

/** One line under `volumes`, of the service itself or of one that it names in `volumes_from`. */
interface Line {
  readonly owner: Member;
  readonly mount: Mount;
  readonly spot: Spot;
}

export function mountsOf(job: Job, volumes: Volumes, member: Member): Mounted {
  const mounted: Mounted = { mounts: [], tmpfs: [], carried: [], isSticky: false };
  for (const text of member.service.tmpfs ?? []) {
    const [path, options] = cut(text, ':');
    mounted.tmpfs.push({ path: cleanPath(path), options: options || undefined });
  }
  const lines = new Map(linesOf(job, member, []).map((line) => [cleanPath(line.mount.target), line]));
  for (const [path, line] of lines) {
    const { type, tmpfs: { size, mode } = {}, read_only: readOnly } = line.mount;
    if (type === 'volume') addVolume(job, volumes, line, path, mounted);
    else if (type === 'bind') addBind(job, volumes, line, path, mounted);
    else if (type === 'tmpfs') {
      const options = [size && `size=${size}`, mode && `mode=${mode.toString(8)}`, readOnly && 'ro'];
      mounted.tmpfs.push({ path, options: options.filter(Boolean).join(',') || undefined });
    } else line.spot.at('type').refuse(`Skep cannot mount the type ${type}. Use volume, bind or tmpfs.`);
  }
  return mounted;
}

/** A later line wins over an earlier one with the same target. */
function linesOf(job: Job, member: Member, seen: readonly string[]): Line[] {
  const { service, spot, name } = member;
  if (seen.includes(name)) return [];
  const borrowed = (service.volumes_from ?? []).flatMap((text, at) => {
    const [from, mode] = text.replace(/^service:/, '').split(':');
    const other = job.members.find((one) => one.name === from);
    if (other === undefined)
      return (
        spot.at('volumes_from', at).refuse('Skep can share only the volumes of a service of this file.') ?? []
      );
    return linesOf(job, other, [...seen, name]).map((line) =>
      mode === 'ro' ? { ...line, mount: { ...line.mount, read_only: true } } : line,
    );
  });
  const own = (service.volumes ?? []).map((mount, at) => ({
    owner: member,
    mount,
    spot: spot.at('volumes', at),
  }));
  return [...borrowed, ...own];
}

function addVolume(job: Job, volumes: Volumes, line: Line, path: string, mounted: Mounted): void {
  const { owner, mount, spot } = line;
  const { nocopy, subpath } = mount.volume ?? {};
  const common = {
    kind: 'volume',
    path,
    readOnly: mount.read_only || undefined,
    noCopy: nocopy || undefined,
    subpath: subpath ? cleanPath(subpath) : undefined,
  } as const;
  if (!mount.source) {
    // Docker gives each container its own, unless another service borrows it.
    const isLent = job.members.some(({ service }) =>
      service.volumes_from?.some((text) => text.replace(/^service:/, '').split(':')[0] === owner.name),
    );
    mounted.mounts.push({
      ...common,
      volume: volumes.unnamed(owner, path, spot),
      each: !isLent || undefined,
    });
    return;
  }
  const declared = volumes.declared(mount.source, spot);
  if ('host' in declared) return addHost(`${declared.host}/${subpath ?? ''}`, line, path, mounted);
  if ('tmpfs' in declared) {
    mounted.tmpfs.push({ path, options: declared.tmpfs || undefined });
    return spot.warn('Each instance gets memory of its own here, and shares it with nobody.');
  }
  const each = declared.each ?? (declared.isLocal && isOnePerCell(line, declared.name));
  mounted.mounts.push({ ...common, volume: declared.name, each: each || undefined });
}

/** In Swarm each node has a local volume of its own. Instances that never share a node rely on that. */
function isOnePerCell({ owner: { service }, spot }: Line, name: string): boolean {
  const isApart = service.deploy?.placement?.max_replicas_per_node === 1;
  if (isGlobal(service) || isApart) {
    spot.note(
      `Each instance has a volume of its own, as in Swarm: ${name}.${isGlobal(service) ? 'CELL' : 'INDEX'}.`,
    );
    return true;
  }
  if (replicasOf(service) > 1)
    spot.note(
      `All instances share ${name}, so they run on one cell. For one volume each, give it x-skep: {each: true}.`,
    );
  return false;
}

const createsPath = ({ bind }: Mount): boolean => bind !== undefined && bind.create_host_path !== false;

function addBind(job: Job, volumes: Volumes, line: Line, path: string, mounted: Mounted): void {
  const { mount, spot } = line;
  const local = localPathOf(mount, spot.at('source').parts);
  if (local === undefined) return addHost(mount.source ?? '', line, path, mounted);
  const item = job.disk.get(local) ?? { kind: 'missing' };
  if (item.kind === 'unreadable') return spot.refuse(`Skep cannot read ${local}: ${item.why}.`);
  if (item.kind === 'missing') {
    if (!createsPath(mount)) return spot.refuse(`${local} does not exist.`);
    if (mount.read_only || /[^./]\.(?!d$)\w{1,6}$/.test(local))
      spot.warn(`${local} does not exist. The container finds an empty folder at ${path}, as with Docker.`);
  }
  const held = volumes.holding(local, spot);
  if (held !== undefined) {
    mounted.mounts.push({
      kind: 'volume',
      ...held,
      path,
      readOnly: mount.read_only || undefined,
      noCopy: true,
    });
  } else if (item.kind === 'missing') {
    mounted.tmpfs.push({ path, options: 'ro' });
  } else {
    const carried = carry(job, spot, { path: local, item, wish: slugOf(local) });
    if (carried === undefined) return;
    mounted.carried.push({ ...carried, use: { ...carried.use, path } });
    if (!mount.read_only)
      spot.note(`${local} travels with the application, and the container cannot change it.`);
  }
}

/** Every host has these, and no application keeps its data there. */
export const systemPath = /^\/($|(proc|sys|dev|run|tmp|etc|lib|usr|var\/(run|log|lib\/docker))(\/|$))/;

function addHost(given: string, { owner, mount, spot }: Line, path: string, mounted: Mounted): void {
  if (given.startsWith('~'))
    return spot.refuse('Cells do not know your home folder. Write a relative or an absolute path.');
  const source = cleanPath(given);
  const isSystem = systemPath.test(source);
  // Docker creates a folder that is missing. In the place of a socket or a file of the system, that would harm the host.
  const create = createsPath(mount) && (!isSystem || source.startsWith('/tmp/'));
  const host = {
    kind: 'host',
    source,
    path,
    readOnly: mount.read_only || undefined,
    create: create || undefined,
  } as const;
  mounted.mounts.push(host);
  const hint = hostMountRefusal(host)?.hint;
  const isData = !mount.read_only && !isSystem && !isGlobal(owner.service);
  mounted.isSticky ||= isData;
  if (/^\/(var\/)?run(\/docker\.sock)?$/.test(source))
    spot.warn(
      `Through Docker's socket it sees only the containers of its own host, and it cannot drive Skep as it drives Swarm. On its cells, ${hint}.`,
    );
  else if (hint !== undefined)
    spot.note(
      `${source} is a path of the cell: ${hint} there.${isData ? ' An instance stays on its first cell, because its data is there.' : ''}`,
    );
}
