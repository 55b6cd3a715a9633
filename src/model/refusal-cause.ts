/**
 * Why work has no place, for programs. The record also keeps the sentence of `refusalText`, for people and for older
 * releases.
 */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

const mountCodes = [
  /** Its volume `wanted` is on `cellId`. `said`: why that cell cannot take it. */
  'volume-home',
  /** Nothing may mount its volume now. `said`: why. */
  'volume-held',
  'volume-unreadable',
  /** Its volumes have different homes. `said` names two. */
  'volumes-apart',
  /** The instance that it replaces may still write to its volume, on `cellId`. `said`: that cell is lost. */
  'volume-in-use',
  /** No cell that it may use can take its new volumes. */
  'new-volume',
  /** No cell that it may use allows these directories of the host. */
  'host-folders',
  /** All cells that it may use run a release without mounts. */
  'mounts',
] as const;
type MountCode = (typeof mountCodes)[number];
export const isOfMounts = (code: string): code is MountCode =>
  (mountCodes as readonly string[]).includes(code);

/** Each code, with the fields that come with it. */
export const refusalCodes = [
  /** No cell that it may use has room. `lacking`: what all of them have too little of. */
  'no-room',
  /** Too many containers start already: in the cluster, or on every cell with room. */
  'start-limit',
  'cell-start-limit',
  /** Instances of lower priority are being stopped on `cellId` to make room. */
  'preempts',
  'no-cells',
  /** None of the `count` cells can be used. `said` names some of them and why. */
  'no-usable-cell',
  /** No cell meets this placement rule, nor those that follow. `wanted`: what the rule asks for. */
  'platform',
  'volume-drivers',
  'tags',
  'runtime',
  'constraints',
  /**
   * It may run only on `cellId`: its volume is there, or it is being moved there. `said`: why that cell cannot take it.
   */
  'home',
  'target',
  /** Its LRP runs one instance on every cell, and this one belongs to `cellId`. */
  'own-cell',
  ...mountCodes,
  'same-cell-as',
  'not-with',
  /** Every cell runs something that must not share a cell with it. */
  'repelled',
  /** Every cell runs `count` instances already, the most that is allowed. */
  'max-per-cell',
  'host-ports',
  /** No cell allows these rights, has these devices, or has them free. `wanted` says which, in words. */
  'rights',
  'devices',
  'devices-in-use',
  /** It has egress rules, and only a cell with service addresses can enforce them. */
  'service-addresses',
  /** All cells that it may use run a release without sidecars. */
  'sidecars',
  /** It has steps, and no cell that it may use has a static busybox and a release that runs them. */
  'steps',
  /** The cells that it may use run without root, and lack what it needs. */
  'rootless',
  /** The cluster comes back on new hosts. `wanted`: the LRP that must run first. Without it, hosts or images are missing. */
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

/** Whether the work only waits for something that Skep holds back on purpose. */
export const isHeldBack = (cause: { readonly code: string } | undefined): boolean =>
  cause?.code === 'volume-held' || cause?.code === 'recovery';

const startLimit = 'waiting to start instance: reached in-flight start limit';
const noCell = 'found no compatible cell';

/** The words are Diego's where it has some. Older releases read them back, so they must stay as they are. */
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

/** `"a", "b" and "c"`. */
export function listed(words: readonly string[]): string {
  const quoted = words.map((word) => `"${word}"`);
  return quoted.length < 2 ? quoted.join('') : `${quoted.slice(0, -1).join(', ')} and ${quoted.at(-1)}`;
}
