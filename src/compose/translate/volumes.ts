/** The volumes of an application: those that the file declares, and those that its writable directories become. */

import type { ApplicationVolume } from '../../model/application.ts';
import { slugOf, unnamedVolumeOf } from '../../model/application-names.ts';
import { convertedVolumeName } from '../../model/convertible-binds.ts';
import { dockerVolumePatternSchema } from '../../model/docker-volume.ts';
import { isWithin, systemPath } from '../../model/host-mounts.ts';
import { fillTemplates } from '../../model/templates.ts';
import type { Finding } from '../read/finding.ts';
import type { Service, Volume } from '../read/project.ts';
import { type Directory, directoryName, type Earlier, markedName, usualName } from './directory-names.ts';
import { deviceOf, localPathOf } from './disk.ts';
import { type BackupExtension, volumeExtensionOf } from './extension.ts';
import { failoverOf } from './failover.ts';
import type { Job, Member } from './job.ts';
import type { Location } from './location.ts';

/** How services mount a declared volume. */
export type Declared =
  | { readonly host: string }
  | { readonly tmpfs: string }
  | { readonly name: string; readonly each: boolean | undefined; readonly isLocal: boolean };

const perInstance = /[._-]?\{\{\s*\.(Task\.Slot|Node\.(ID|Hostname))\s*\}\}/g;
const perService = /\{\{\s*\.Service\.Name\s*\}\}/g;

const becomesVolume = 'becomes volume';
export const isDirectoryNote = ({ severity, text }: Finding): boolean =>
  severity === 'note' && text.includes(becomesVolume);

export class Volumes {
  readonly #job: Job;
  readonly #all = new Map<string, { readonly volume: ApplicationVolume; readonly location: Location }>();
  readonly #declared = new Map<string, Declared>();
  /** The directories that become volumes, by default volume name. They are never nested. */
  readonly #directories: ReadonlyMap<string, readonly Directory[]>;
  readonly #roots: ReadonlySet<string>;
  readonly #earlier: Earlier;
  readonly backups: { readonly volume: string; readonly settings: BackupExtension }[] = [];

  constructor(job: Job, earlier: Earlier) {
    this.#job = job;
    this.#earlier = earlier;
    for (const [key, volume] of Object.entries(job.project.volumes ?? {}))
      if (volume.name.search(perService) < 0)
        this.#declared.set(key, this.#declare(volume, job.top.at('volumes', key)));
    const directories = directoriesOf(job);
    this.#directories = Map.groupBy(directories, ({ root }) => usualName(root));
    this.#roots = new Set(directories.map(({ root }) => root));
  }

  /** A templated name needs no declaration. A service name template creates one volume per service. */
  declared(key: string, { name: service }: Member, location: Location): Declared {
    const { project, top } = this.#job;
    const known = this.#declared.get(key) ?? this.#declared.get(`${key} ${service}`);
    if (known !== undefined) return known;
    const volume = project.volumes?.[key];
    const name = (volume?.name ?? `${project.name}_${key}`).replace(perService, `${project.name}_${service}`);
    const declared = this.#declare({ ...volume, name }, volume ? top.at('volumes', key) : location);
    this.#declared.set(`${key} ${service}`, declared);
    return declared;
  }

  #declare(volume: Volume, location: Location): Declared {
    const { each, backup, failover, ...settings } = volumeExtensionOf(volume, location);
    const { driver = 'local', driver_opts: options = {}, external } = volume;
    const { type = '', o = '' } = options;
    if (driver === 'local' && type === 'tmpfs') return { tmpfs: o };
    const device = deviceOf(volume);
    if (device === '') location.at('driver_opts').refuse('A bind mount requires a path. Set it in "device".');
    if (device !== undefined) return { host: device };
    const dockerName = this.#withoutTemplates(volume.name, location);
    const isNumbered = volume.name.search(perInstance) >= 0;
    // Unset variables leave empty options, which Docker ignores.
    const isLocal = driver === 'local' && !Object.values(options).some(Boolean);
    const name = this.#ownName(dockerName);
    const adopt = isNumbered
      ? dockerVolumePatternSchema.safeParse(this.#withStack(volume.name)).data
      : dockerName;
    const cover = typeof backup === 'string' && isLocal ? { backup } : {};
    this.#add(
      {
        name,
        adopt,
        external,
        driver: isLocal ? undefined : { name: driver, options },
        ...settings,
        ...failoverOf(failover),
        ...cover,
      },
      location,
    );
    if (backup !== undefined && backup !== 'off' && !isLocal)
      location.at('x-skep', 'backup').refuse('Volumes that use a driver cannot be backed up.');
    else if (typeof backup === 'object') this.backups.push({ volume: name, settings: backup });
    return { name, each: each ?? (isNumbered || undefined), isLocal };
  }

  /** Docker identifies a volume by name, so another key with the same `name` must refer to the same data. */
  #ownName(dockerName: string): string {
    const prefix = `${this.#job.project.name}_`;
    const rest = dockerName.slice(prefix.length);
    return dockerName.startsWith(prefix) && /^[a-z\d]/i.test(rest) ? rest : dockerName;
  }

  /** Substitutes the stack name, leaving per-instance templates intact. */
  #withStack(name: string): string {
    const unknown = { guid: '{{', labels: {}, index: 0, instanceGuid: '{{', cellId: '{{', arch: '{{' };
    return name.replace(/\{\{[^{}]*\}\}/g, (template) =>
      template.search(perInstance) >= 0
        ? template
        : fillTemplates(template, { ...unknown, domain: this.#job.project.name }),
    );
  }

  #withoutTemplates(name: string, location: Location): string {
    const filled = this.#withStack(name.replace(perInstance, ''));
    if (!filled.includes('{{')) return filled.replace(/^[._-]+/, '');
    location
      .at('name')
      .refuse(
        'Volume name templates support only the stack name, {{.Service.Name}}, {{.Task.Slot}}, {{.Node.ID}} and {{.Node.Hostname}}.',
      );
    return slugOf(name);
  }

  #add(volume: ApplicationVolume, location: Location): string {
    const other = this.#all.get(volume.name);
    if (other === undefined) this.#all.set(volume.name, { volume, location });
    else if (JSON.stringify(other.volume) !== JSON.stringify(volume))
      location.refuse(
        `This entry and ${other.location.place.key} both map to volume ${volume.name}. Rename one of them.`,
      );
    return volume.name;
  }

  unnamed({ name }: Member, target: string, location: Location): string {
    const own = unnamedVolumeOf(name, target);
    if ((this.#all.get(own)?.location ?? location).place.key !== location.place.key)
      location.refuse(`The generated volume name ${own} is already in use. Specify a name.`);
    return this.#add({ name: own }, location);
  }

  /** Returns the volume and subpath that hold a project path, or undefined if the path is not in a volume. */
  holding(
    path: string,
    location: Location,
  ): { readonly volume: string; readonly subpath?: string } | undefined {
    const root = enclosing(path).find((one) => this.#roots.has(one));
    if (root === undefined) return undefined;
    const item = this.#job.disk.get(root);
    const digest = item?.kind === 'folder' ? item.digest : undefined;
    const twins = this.#directories.get(usualName(root)) ?? [];
    const name = directoryName(root, twins, this.#earlier) ?? this.#refuseTwin(root, location);
    // The note would be wrong for an existing volume, such as one that a migration has populated.
    if (!this.#all.has(name) && !this.#earlier.volumes.includes(name))
      location.note(
        `${root} ${becomesVolume} ${name}. ${digest === undefined ? 'It starts empty.' : "The directory's contents are copied into the volume once."}`,
      );
    this.#add({ name, fill: digest === undefined ? undefined : { folder: root, digest } }, location);
    return {
      volume: name,
      ...(path !== root && { subpath: root === '.' ? path : path.slice(root.length + 1) }),
    };
  }

  /** Returns the volume and subpath that replace a host path under `x-skep.bindsAsVolumes`. */
  replacing(
    path: string,
    location: Location,
  ): { readonly volume: string; readonly subpath?: string } | undefined {
    const listed = this.#job.extension.bindsAsVolumes;
    if (systemPath.test(path)) return undefined;
    const inner = listed.find((one) => one !== path && isWithin(one, path));
    if (inner !== undefined)
      return location.refuse(
        `This mount would not see the data in ${inner}, which is stored in a volume. List only ${path} in x-skep.bindsAsVolumes.`,
      );

    const [hostPath] = listed.filter((one) => isWithin(path, one)).sort((a, b) => b.length - a.length);
    if (hostPath === undefined) return undefined;
    const name = convertedVolumeName(hostPath);
    if (!this.#all.has(name))
      location.note(`${hostPath} is stored in volume ${name} instead of on the host.`);
    this.#add({ name, hostPath }, location);
    return { volume: name, ...(path !== hostPath && { subpath: path.slice(hostPath.length + 1) }) };
  }

  /** Call it once every mount is translated. A service in an inactive profile may be the one that uses an entry. */
  warnOfUnusedBinds(inactive: readonly Service[]): void {
    const { extension, top } = this.#job;
    const sources = inactive.flatMap(({ volumes = [] }) => volumes.flatMap(({ source }) => source ?? []));

    for (const [index, path] of extension.bindsAsVolumes.entries()) {
      const isUsed = this.list().some(({ volume }) => volume.hostPath === path);
      if (isUsed || sources.some((source) => isWithin(source, path))) continue;

      const fix = /[*?]/.test(path)
        ? 'Wildcards are not supported, so list each directory'
        : 'Fix the path, or remove it';
      top
        .at('x-skep', 'bindsAsVolumes', index)
        .warn(`No bind mount uses ${path}, so this entry has no effect. ${fix}.`);
    }
  }

  #refuseTwin(root: string, location: Location): string {
    const [usual, marked] = [usualName(root), markedName(root)].map(
      (name) => `${this.#job.project.name}/${name}`,
    );
    location.refuse(
      `Volume ${usual} already exists, and its name matches multiple directories in this file. If it contains the data for ${root}, run: skep volume rename ${usual} ${marked}`,
    );
    return markedName(root);
  }

  list(): { readonly volume: ApplicationVolume; readonly location: Location }[] {
    return [...this.#all.values()];
  }
}

/** The path and the directories above it, outermost first. `../a` is not below `.`, nor `../../a` below `..`. */
function enclosing(path: string): string[] {
  const steps = path === '.' ? [] : path.split('/');
  const all = ['.', ...steps.map((_step, at) => steps.slice(0, at + 1).join('/'))];
  return all.slice(steps.lastIndexOf('..') + 1);
}

/**
 * Services must see each other's writes, so a read-only directory that contains a writable one also becomes a volume.
 */
function directoriesOf({ project, members, disk }: Job): Directory[] {
  const mounted = members.flatMap(({ name, service, location }) =>
    (service.volumes ?? []).flatMap((mount, at) => {
      const path = localPathOf(project, mount, location.at('volumes', at, 'source').parts);
      const use = { service: name, path: mount.target };
      return path === undefined ? [] : [{ path, use, isWritable: mount.read_only !== true }];
    }),
  );
  const folders = mounted.filter(({ path }) =>
    ['folder', 'missing'].includes(disk.get(path)?.kind ?? 'missing'),
  );
  const paths = new Set(folders.map(({ path }) => path));
  const shared = new Set(
    folders.flatMap(({ path, isWritable }) =>
      isWritable ? enclosing(path).filter((one) => paths.has(one)) : [],
    ),
  );
  const byRoot = Map.groupBy(mounted, ({ path }) => enclosing(path).find((one) => shared.has(one)));
  return [...paths].flatMap((root) => {
    const uses = byRoot.get(root)?.map(({ use }) => use);
    return uses === undefined ? [] : { root, uses };
  });
}
