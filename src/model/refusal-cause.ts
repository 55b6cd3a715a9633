/**
 * Machine-readable causes of scheduling failures. Records also store the `refusalText` message, for users and older
 * releases.
 */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

const mountCodes = [
  /** The volume `wanted` is on `cellId`. `said` explains why that host cannot run the workload. */
  'volume-home',
  /** The volume cannot be mounted right now. `said` gives the reason. */
  'volume-held',
  'volume-unreadable',
  /** The workload's volumes are on different hosts. `said` names two of them. */
  'volumes-apart',
  /** The replaced instance on `cellId` may still be writing to the volume. `said` is set if that host is lost. */
  'volume-in-use',
  /** No eligible cell can store its new volumes. */
  'new-volume',
  /** No eligible cell allows these bind mounts. */
  'host-folders',
  /** No eligible cell runs a release that supports mounts. */
  'mounts',
] as const;
type MountCode = (typeof mountCodes)[number];
export const isOfMounts = (code: string): code is MountCode =>
  (mountCodes as readonly string[]).includes(code);

/** Each code, with the fields that come with it. */
export const refusalCodes = [
  /** No eligible cell has capacity. `lacking`: the resources that all of them are short of. */
  'no-room',
  /** Too many containers are already starting, either in the cluster or on every cell with capacity. */
  'start-limit',
  'cell-start-limit',
  /** Lower-priority instances on `cellId` are being stopped to free capacity. */
  'preempts',
  'no-cells',
  /** None of the `count` hosts is usable. `said` lists some of them, with reasons. */
  'no-usable-cell',
  /** For this and the next four codes, no cell satisfies the placement rule. `wanted`: what the rule requires. */
  'platform',
  'volume-drivers',
  'tags',
  'runtime',
  'constraints',
  /**
   * The workload must run on `cellId`, which has its volume or is the target of a move. `said` explains why it cannot.
   */
  'home',
  'target',
  /** The service runs one instance per host, and this one belongs to `cellId`. */
  'own-cell',
  ...mountCodes,
  'same-cell-as',
  'not-with',
  /** Every host runs a workload that must not be placed with this one. */
  'repelled',
  /** Every cell already runs the maximum of `count` instances. */
  'max-per-cell',
  'host-ports',
  /** No cell allows these privileges, has these devices, or has them free. `wanted` describes them. */
  'rights',
  'devices',
  'devices-in-use',
  /** The workload has egress rules, which only a host with service addresses can enforce. */
  'service-addresses',
  /** No eligible cell runs a release that supports sidecars. */
  'sidecars',
  /** It has steps, and no eligible cell has both a static busybox and a release that supports them. */
  'steps',
  /** All eligible cells are rootless and cannot meet its requirements. */
  'rootless',
  /**
   * The cluster is being recovered onto new hosts. `wanted`: the LRP that must run first. If unset, hosts or images are
   * missing.
   */
  'recovery',
  'none',
] as const;
export type RefusalCode = (typeof refusalCodes)[number];

export const refusalCauseSchema = z.object({
  /** One of `refusalCodes`, or a code of a later release. */
  code: z.string(),
  lacking: z.array(z.string()).optional(),
  wanted: z.array(z.string()).optional(),
  cellId: cellIdSchema.optional(),
  count: z.number().int().optional(),
  said: z.string().optional(),
});

/** A cause that this release can write. */
export type RefusalCause = Readonly<z.infer<typeof refusalCauseSchema>> & { readonly code: RefusalCode };

/** Whether Skep is deliberately delaying the workload. */
export const isHeldBack = (cause: { readonly code: string } | undefined): boolean =>
  cause?.code === 'volume-held' || cause?.code === 'recovery';

const startLimit = 'waiting to start instance: reached in-flight start limit';
const noCell = 'found no compatible cell';

/** Uses Diego's wording where it exists. */
export function refusalText(cause: RefusalCause): string {
  const { code, lacking = [], wanted = [], cellId, count, said } = cause;
  if (isOfMounts(code)) return mountsText(code, cause);
  switch (code) {
    case 'no-room':
      return lacking.length === 0
        ? 'insufficient resources'
        : `insufficient resources: ${lacking.join(', ')}`;
    case 'start-limit':
      return startLimit;
    case 'cell-start-limit':
      return `${startLimit} on every host with free capacity`;
    case 'preempts':
      return `waiting for lower-priority instances to stop on host ${cellId}`;
    case 'no-cells':
      return `${noCell}: all hosts are down, or none has joined`;
    case 'no-usable-cell':
      return `${noCell}: none of ${count} is usable (${said})`;
    case 'platform':
      return `${noCell} for required rootfs: ${wanted.join(', ')}`;
    case 'volume-drivers':
      return `${noCell} with required volume drivers`;
    case 'tags':
      if (wanted.length === 0) return `${noCell} with no placement tags`;
      return `${noCell} with placement tag${wanted.length === 1 ? '' : 's'} ${listed(wanted)}`;
    case 'runtime':
      return `${noCell} with OCI runtime ${listed(wanted)}`;
    case 'constraints':
      return `${noCell} with ${wanted.join(' and ')}`;
    case 'home':
      return `${noCell}: it is pinned to its data on host ${cellId}, which ${said}`;
    case 'target':
      return `${noCell}: it is being moved to host ${cellId}, which ${said}`;
    case 'own-cell':
      return `it can only run on host ${cellId}, which ${said}`;
    case 'same-cell-as':
      return `${noCell}: no eligible host runs an instance of ${listed(wanted)}`;
    case 'not-with':
      return `${noCell}: it must not share a host with ${listed(wanted)}, which runs on every eligible host`;
    case 'repelled':
      return `${noCell}: every eligible host runs a service that must not share a host with it`;
    case 'max-per-cell':
      return `${noCell}: every eligible host already runs the maximum number of instances of ${listed(wanted)} (${count} per host)`;
    case 'host-ports':
      return `${noCell}: host port ${wanted.join(', ')} is in use on every eligible host`;
    case 'rights':
      return `${noCell} that allows ${wanted.join(' and ')}`;
    case 'devices':
      return `${noCell} with ${wanted.join(' and ')}`;
    case 'devices-in-use':
      return `insufficient resources: no eligible host has ${wanted.join(' and ')} available`;
    case 'service-addresses':
      return `${noCell} with service networking, which its egress rules require`;
    case 'sidecars':
      return `${noCell} with a Skep version that supports sidecars`;
    case 'steps':
      return `${noCell} with a statically linked busybox, which is required to run steps such as setup commands`;
    case 'rootless':
      return `${noCell}: all eligible hosts are rootless`;
    case 'recovery':
      return wanted.length === 0
        ? 'waiting for the cluster restore to finish adding hosts and images'
        : `waiting for ${wanted[0]} to start`;
    case 'none':
      return noCell;
  }
}

function mountsText(code: MountCode, { wanted = [], cellId, said }: RefusalCause): string {
  const what = wanted.join(', ');
  switch (code) {
    case 'volume-home':
      return `volume ${what} is on host ${cellId}, which ${said === 'is away' ? 'is down' : said}`;
    case 'volume-held':
      return `waiting for volume ${what}: ${said}`;
    case 'volume-unreadable':
      return `the record of volume ${what} cannot be read`;
    case 'volumes-apart':
      return `its volumes are on different hosts: ${said}`;
    case 'volume-in-use':
      return `the old instance may still be writing to volume ${what} on host ${cellId}${said ? `, which ${said}` : ''}`;
    case 'new-volume':
      return `${noCell} for the new volume ${what}`;
    case 'host-folders':
      return `${noCell} that allows mounting ${what}`;
    case 'mounts':
      return `${noCell} with a Skep version that supports mounts`;
  }
}

/** Formats a quoted list, such as `"a", "b" and "c"`. */
export function listed(words: readonly string[]): string {
  const quoted = words.map((word) => `"${word}"`);
  return quoted.length < 2 ? quoted.join('') : `${quoted.slice(0, -1).join(', ')} and ${quoted.at(-1)}`;
}
