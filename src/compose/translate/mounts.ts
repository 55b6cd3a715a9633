/** Translates a service's mounts: volumes, bind mounts, project files and directories, and tmpfs. */

import { slugOf } from '../../model/application-names.ts';
import { hostMountRefusal, systemPath } from '../../model/host-mounts.ts';
import type { Mount as LrpMount } from '../../model/mount.ts';
import { cleanPath } from '../read/paths.ts';
import type { Mount } from '../read/project.ts';
import { localPathOf } from './disk.ts';
import { type Carried, carry } from './files.ts';
import { isGlobal, type Job, type Member } from './job.ts';
import { cut } from './location.ts';
import type { Line, Lines } from './mount-lines.ts';
import type { Volumes } from './volumes.ts';

export interface Mounted {
  readonly mounts: LrpMount[];
  readonly tmpfs: { path: string; options: string | undefined }[];
  readonly carried: Carried[];
  /** Text from directories that become volumes, which may mention other services' ports. */
  readonly texts: string[];
  /** The service writes to a bind mount, so it must stay on its host. */
  isSticky: boolean;
}

export function mountsOf(job: Job, volumes: Volumes, member: Member, lines: Lines): Mounted {
  const mounted: Mounted = { mounts: [], tmpfs: [], carried: [], texts: [], isSticky: false };
  for (const text of member.service.tmpfs ?? []) {
    const [path, options] = cut(text, ':');
    mounted.tmpfs.push({ path: cleanPath(path), options: options || undefined });
  }
  for (const [path, line] of lines) {
    const { type, tmpfs: { size, mode } = {}, read_only: readOnly } = line.mount;
    const local = localPathOf(job.project, line.mount, line.location.at('source').parts);
    if (local !== undefined) addLocal(job, volumes, { ...line, local }, path, mounted);
    else if (type === 'volume') addVolume(volumes, line, path, mounted);
    else if (type === 'bind') addHost(volumes, line.mount.source ?? '', line, path, mounted);
    else if (type === 'tmpfs') {
      const options = [size && `size=${size}`, mode && `mode=${mode.toString(8)}`, readOnly && 'ro'];
      mounted.tmpfs.push({ path, options: options.filter(Boolean).join(',') || undefined });
    } else line.location.at('type').refuse(`Mount type ${type} is not supported. Use volume, bind or tmpfs.`);
  }

  for (const [index, path] of (member.extension.sharedMounts ?? []).entries())
    if (!lines.has(path) && !job.members.some(({ main }) => main === member))
      member.location
        .at('x-skep', 'sharedMounts', index)
        .warn(`Nothing is mounted at ${path}. Use the mount's path in the container.`);
  return mounted;
}

function addVolume(volumes: Volumes, line: Line, path: string, mounted: Mounted): void {
  const { owner, mount, location, isLent } = line;
  const { nocopy, subpath } = mount.volume ?? {};
  const common = {
    kind: 'volume',
    path,
    readOnly: mount.read_only || undefined,
    noCopy: nocopy || undefined,
    subpath: subpath ? cleanPath(subpath) : undefined,
  } as const;
  if (!mount.source) {
    // Docker gives each container its own anonymous volume, unless it is shared through `volumes_from`.
    mounted.mounts.push({
      ...common,
      volume: volumes.unnamed(owner, path, location),
      each: !isLent || undefined,
    });
    return;
  }
  const declared = volumes.declared(mount.source, owner, location);
  if ('host' in declared) return addHost(volumes, `${declared.host}/${subpath ?? ''}`, line, path, mounted);
  if ('tmpfs' in declared) {
    mounted.tmpfs.push({ path, options: declared.tmpfs || undefined });
    return location.warn(
      'Each instance gets its own tmpfs, which is not shared. To share files, remove driver_opts.',
    );
  }
  const each = declared.each ?? (declared.isLocal && isOnePerCell(line, declared.name));
  mounted.mounts.push({ ...common, volume: declared.name, each: each || undefined });
}

/** In Swarm each node has a local volume of its own. Instances that never share a node rely on that. */
function isOnePerCell({ owner: { service }, location }: Line, name: string): boolean {
  const isApart = service.deploy?.placement?.max_replicas_per_node === 1;
  if (isGlobal(service) || isApart) {
    location.note(
      `Each instance gets its own volume, as in Swarm: ${name}.${isGlobal(service) ? 'HOST' : 'INDEX'}.`,
    );
    return true;
  }
  return false;
}

const createsPath = ({ bind }: Mount): boolean => bind !== undefined && bind.create_host_path !== false;

function addLocal(
  job: Job,
  volumes: Volumes,
  line: Line & { local: string },
  path: string,
  mounted: Mounted,
): void {
  const { mount, location, local } = line;
  const item = job.disk.get(local) ?? { kind: 'missing' };
  if (item.kind === 'unreadable') return location.refuse(`Cannot read ${local}: ${item.why}.`);
  if (item.kind === 'missing') {
    // The data of a volume with `o: bind` may exist only in the cluster, or on the host that it is migrated from.
    const isDataVolume = mount.type === 'volume' && !mount.read_only;
    if (!createsPath(mount) && !isDataVolume)
      return location.refuse(`${local} does not exist. Create it, or fix the path.`);
    if (mount.read_only || /[^./]\.(?!d$)\w{1,6}$/.test(local))
      location.warn(
        `${local} does not exist, so an empty directory is mounted at ${path}, as in Docker. Create it, or fix the path.`,
      );
  }
  const held = volumes.holding(local, location);
  if (held !== undefined) {
    // Skip large directories. They hold data and logs, where port numbers appear by chance.
    if (item.kind === 'folder' && 'base64' in item.packed) mounted.texts.push(item.text);
    mounted.mounts.push({
      kind: 'volume',
      ...held,
      path,
      readOnly: mount.read_only || undefined,
      // Docker populates an empty volume from the image, even if the volume binds a directory.
      noCopy: mount.type === 'bind' || mount.volume?.nocopy || undefined,
    });
  } else if (item.kind === 'missing') {
    mounted.tmpfs.push({ path, options: 'ro' });
  } else {
    const carried = carry(job, location, { path: local, item, preferredName: slugOf(local) });
    if (carried === undefined) return;
    mounted.carried.push({ ...carried, use: { ...carried.use, path } });
    if (!mount.read_only)
      location.warn(
        `${local} is uploaded with the application and mounted read-only. If the container needs to write to it, move the file into its own directory and mount that. Otherwise, add :ro.`,
      );
  }
}

function addHost(
  volumes: Volumes,
  given: string,
  { owner, mount, location }: Line,
  path: string,
  mounted: Mounted,
): void {
  if (given.startsWith('~'))
    return location.refuse(
      '~/ expands only to your own home directory, and only if HOME is set. Use an absolute path.',
    );
  const source = cleanPath(given);
  const held = volumes.replacing(source, location);
  if (held !== undefined) {
    if (isGlobal(owner.service))
      return location.refuse(
        `A global service uses ${source} on every host, so a single volume cannot replace that path. Use a named volume.`,
      );
    const noCopy = mount.type === 'bind' || mount.volume?.nocopy || undefined;
    mounted.mounts.push({ kind: 'volume', ...held, path, readOnly: mount.read_only || undefined, noCopy });
    return;
  }

  const isSystem = systemPath.test(source);
  // Docker creates a missing source as a directory. Doing so in place of a socket or system file would damage the host.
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
    location.warn(
      `The Docker socket exposes only containers on the same host. Unlike in Swarm, it cannot be used to manage the cluster. On the service's hosts, ${hint}.`,
    );
  else if (hint !== undefined)
    location.note(
      `${source} is a bind mount. Unless the host already allows it, ${hint} there.${isData ? ' Each instance stays on the host where it first ran, because its data is stored there.' : ''}`,
    );
}
