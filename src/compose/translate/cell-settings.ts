/** Generates the agent.yaml settings that a cell needs to run a file's services. */
import { Document, visit } from 'yaml';
import type { ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import type { CellPresence } from '../../model/cell.ts';
import { type ContainerRight, isAllowed, rightsOf } from '../../model/container-rights.ts';
import {
  boundDirectory,
  type HostPath,
  hostMountRefusal,
  isWithin,
  noHostMounts,
} from '../../model/host-mounts.ts';
import { allMounts, volumeMounts } from '../../model/volume-use.ts';
import type { Project } from '../read/project.ts';
import { deviceNameOf } from './container.ts';
import { distinct, some } from './location.ts';

type Offer = Pick<CellPresence, 'allowed' | 'bindsAddresses' | 'hostMounts' | 'devices'>;

interface Device {
  readonly name: string;
  readonly path: string;
  readonly containerPath: string | undefined;
  /** How many instances use it. */
  readonly shares: number;
}

interface Needs {
  readonly service: string;
  readonly rights: readonly ContainerRight[];
  readonly folders: readonly HostPath[];
  readonly devices: readonly Device[];
}

/** A cell with default settings. */
const usualCell = {
  allowed: { allowPrivileged: false, allowDockerRights: true },
  bindsAddresses: true,
  hostMounts: { ...noHostMounts, own: ['/var/lib/skep', '/run/skep/skep.sock'] },
} as const satisfies Offer;

/**
 * Returns no lines if every service already has a cell that meets its requirements.
 * @param cells omitted if no cluster was queried
 */
export function cellSettingLines(
  project: Project,
  spec: ApplicationSpec,
  cells: readonly Offer[] = [],
): string[] {
  const offers = cells.length === 0 ? [usualCell] : cells;
  const open = needsOf(project, spec).flatMap((needs) => {
    const lacks = offers.map((cell) => lackedOn(cell, needs));
    // The suggested settings must be sufficient on whichever cell the operator chooses.
    return lacks.some(({ rights, folders, devices }) => rights.length + folders.length + devices.length === 0)
      ? []
      : lacks;
  });
  if (open.length === 0) return [];
  const document = new Document({ cell: settingsFor(open, offers) });
  visit(document, {
    Seq(_key, list) {
      list.flow = true;
    },
  });
  const names = distinct(open.map(({ service }) => service));
  return [
    `To run ${names.join(', ')}, a host requires these settings. Merge them into its /etc/skep/agent.yaml, then run: systemctl reload skep`,
    ...document.toString({ lineWidth: 0, flowCollectionPadding: false }).trimEnd().split('\n'),
  ];
}

function needsOf(project: Project, { services, volumes }: ApplicationSpec): Needs[] {
  return services.map(({ name, lrp }) => ({
    service: name,
    rights: rightsOf(lrp),
    folders: [
      ...allMounts(lrp).filter((mount) => mount.kind === 'host'),
      ...volumeMounts(lrp).flatMap(({ volume, readOnly }) => {
        const bound = boundDirectory({ driver: volumes.find((one) => one.name === volume)?.driver });
        return bound === undefined ? [] : { ...bound, readOnly: bound.readOnly || readOnly };
      }),
    ],
    devices: serviceNamesOf({ name, lrp })
      .flatMap((one) => project.services[one]?.devices ?? [])
      .map(({ source, target = source }) => ({
        name: deviceNameOf(source),
        path: source,
        containerPath: target === source ? undefined : target,
        shares: Math.max(1, lrp.instances),
      })),
  }));
}

function lackedOn(cell: Offer, { service, rights, folders, devices }: Needs): Needs {
  const allowed = { allowPrivileged: false, ...cell.allowed, bindsAddresses: cell.bindsAddresses };
  return {
    service,
    rights: rights.filter((right) => !isAllowed(right, allowed)),
    folders: folders.filter((folder) => hostMountRefusal(folder, cell.hostMounts) !== undefined),
    devices: devices.filter(({ name }) => cell.devices?.some((one) => one.name === name) !== true),
  };
}

function settingsFor(open: readonly Needs[], offers: readonly Offer[]): Record<string, unknown> {
  const rights = open.flatMap((one) => one.rights);
  const folders = open.flatMap((one) => one.folders);
  const isPrivileged = rights.some(({ setting }) => setting === 'allowPrivileged');
  const lists = [...Map.groupBy(isPrivileged ? [] : rights, ({ setting }) => setting)].map(
    ([setting, all]) => [setting, distinct(all.map(({ name }) => name))],
  );
  const mountsOn = offers.map(({ hostMounts = noHostMounts }) => hostMounts);
  const isGuarded = ({ source }: HostPath): boolean =>
    mountsOn.some((mounts) => hostMountRefusal({ source }, { ...mounts, writable: ['/'] }) !== undefined);
  const listed = folders.filter(({ source }) => !mountsOn.every(({ sockets }) => sockets.includes(source)));
  const writable = outermost(listed.filter(({ readOnly }) => !readOnly));
  const readOnly = outermost(listed.filter(({ source }) => !writable.some((one) => isWithin(source, one))));
  return {
    allowPrivileged: isPrivileged || undefined,
    ...Object.fromEntries(lists),
    allowDockerSocket: folders.some(isGuarded) || undefined,
    allowFolders: some(writable),
    allowReadOnlyFolders: some(readOnly),
    devices: some(devicesFor(open)),
  };
}

function outermost(folders: readonly HostPath[]): string[] {
  const paths = distinct(folders.map(({ source }) => source));
  return paths.filter((path) => !paths.some((other) => other !== path && isWithin(path, other)));
}

function devicesFor(open: readonly Needs[]): unknown[] {
  const uses = distinct(
    open.flatMap(({ service, devices }) => devices.map((device) => ({ service, device }))),
  );
  return [...Map.groupBy(uses, ({ device }) => device.path).values()].map((all) => {
    const shares = all.reduce((sum, { device }) => sum + device.shares, 0);
    return { ...all[0]?.device, shares: shares > 1 ? shares : undefined };
  });
}
