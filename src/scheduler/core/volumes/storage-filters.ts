/** Filters for mounts. Workloads without mounts skip them. */

import type { Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, Work } from '../../../model/auction.ts';
import { hostMountRefusal } from '../../../model/host-mounts.ts';
import { listed, refusalText } from '../../../model/refusal-cause.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { Filter, Seat } from '../auction/filter.ts';

const freshOf = ({ storage }: Work): string[] => storage?.fresh.map(volumeText) ?? [];

const knowsMounts: Filter = {
  name: 'mounts',
  applies: ({ storage }) => storage !== undefined,
  passes: ({ cell }) => cell.storage !== undefined,
  cause: () => ({ code: 'mounts' }),
  lack: ({ cell }) => ({
    lacks: 'a Skep version that supports mounts',
    change: `upgrade ${cell.cellId}: skep upgrade`,
  }),
};

/** Every engine has the driver `local`. */
const driversMissing = ({ cell }: Seat, { storage }: Work): string[] =>
  (storage?.drivers ?? []).filter((name) => name !== 'local' && !cell.volumeDrivers.includes(name));

const drivers: Filter = {
  name: 'volume drivers',
  applies: ({ storage }) => storage !== undefined && storage.drivers.length > 0,
  passes: (seat, work) => driversMissing(seat, work).length === 0,
  cause: ({ storage }) => ({ code: 'volume-drivers', wanted: [...(storage?.drivers ?? [])] }),
  lack(seat, work) {
    const missing = `volume driver ${listed(driversMissing(seat, work))}`;
    return { lacks: missing, change: `install ${missing} on ${seat.cell.cellId}` };
  },
};

const deniedOn = ({ cell }: Seat, { storage }: Work) =>
  (storage?.folders ?? []).flatMap((folder) => {
    const refusal = hostMountRefusal(folder, cell.storage?.hostMounts);
    return refusal === undefined ? [] : [{ ...folder, hint: refusal.hint }];
  });

const hostFolders: Filter = {
  name: 'host folders',
  applies: ({ storage }) => storage !== undefined && storage.folders.length > 0,
  passes: (seat, work) => deniedOn(seat, work).length === 0,
  cause: ({ storage }) => ({
    code: 'host-folders',
    // Omit the time zone files, which every cell allows.
    wanted: storage?.folders.filter((folder) => hostMountRefusal(folder)).map(({ source }) => source),
  }),
  lack(seat, work) {
    const denied = deniedOn(seat, work);
    const hints = [...new Set(denied.map(({ hint }) => hint))].join(' and ');
    return {
      lacks: `permission to ${denied.map(({ source, readOnly }) => `${readOnly ? 'read' : 'write to'} ${source}`).join(', ')}`,
      change: `${hints} on ${seat.cell.cellId}, and reload its agent`,
    };
  },
};

/** The workload's home, or the one that this auction just chose for one of its new volumes. */
const homeAt = (seat: Seat, { storage }: Work) =>
  storage?.home?.cellId ?? storage?.kin.map((key) => seat.homeOfNew(key)).find((home) => home !== undefined);

const volumeHome: Filter = {
  name: 'volume',
  // Changing another cell would not help.
  effort: () => 100,
  applies: ({ storage }) => storage !== undefined && storage.volumes.length > 0,
  passes: (seat, work) => (homeAt(seat, work) ?? seat.cell.cellId) === seat.cell.cellId,
  cause: (work) => ({ code: 'new-volume', wanted: freshOf(work) }),
  lack(seat, work) {
    const volume = work.storage?.home?.volume ?? freshOf(work)[0];
    return {
      lacks: `volume ${volume}, which is on ${homeAt(seat, work)}`,
      change: `move the volume: skep volume move ${volume} ${seat.cell.cellId}`,
    };
  },
};

/**
 * Only new volumes avoid a full disk. An instance with an existing volume still starts, because it may be what frees
 * space.
 */
const diskForVolumes: Filter = {
  name: 'disk for volumes',
  applies: ({ storage }) => storage !== undefined && storage.fresh.length > 0,
  passes: ({ cell }) => cell.storage?.noNewVolume === undefined,
  cause: (work) => ({ code: 'new-volume', wanted: freshOf(work) }),
  lack: ({ cell }) => ({
    lacks: `a disk for a new volume (${cell.storage?.noNewVolume})`,
    change: `free up space on the disk that stores volumes on ${cell.cellId}, or check it for errors`,
  }),
};

const volumesReady: Filter = {
  name: 'volume waits',
  applies: ({ storage }) => storage?.wait !== undefined,
  passes: () => false,
  cause: ({ storage }) => storage?.wait?.cause ?? { code: 'none' },
  lack: (_seat, { storage }) => ({ lacks: 'a volume that is ready', change: storage?.wait?.change ?? '' }),
};

export const storageFilters: readonly Filter[] = [
  knowsMounts,
  drivers,
  hostFolders,
  volumeHome,
  diskForVolumes,
  volumesReady,
];

/** Returns a refusal if the workload's volumes rule out every cell, regardless of capacity. */
export function storageRefusal(cells: readonly AuctionCell[], { storage }: Work): Refusal | undefined {
  const { home, wait } = storage ?? {};
  const cell = home && cells.find(({ cellId }) => cellId === home.cellId);
  const isClosed = home !== undefined && (cell === undefined || cell.unusable !== undefined);
  // If the home is unavailable, report that instead, because the old instance will not stop until it can be replaced.
  if (wait !== undefined && !(isClosed && wait.cause.code === 'volume-in-use')) {
    const { cause, change } = wait;
    return { message: refusalText(cause), cause, cells: cells.length, counts: {}, change };
  }
  if (home === undefined || !isClosed) return undefined;

  const detail = cell === undefined ? 'is away' : `is unschedulable: ${cell.unusable}`;
  const cause = { code: 'volume-home', wanted: [home.volume], cellId: home.cellId, said: detail } as const;
  const move = `move the volume: skep volume move ${home.volume} HOST`;
  const change = cell === undefined ? home.remedy : `${cell.undo ?? `repair ${cell.cellId}`}; or ${move}`;

  // `count` lets clients offer a takeover.
  const kept = {
    ...cause,
    wanted: [...cause.wanted],
    ...(cell === undefined && home.copies ? { count: home.copies } : {}),
  };
  return { message: refusalText(kept), cause: kept, cells: 1, counts: { unusable: 1 }, change };
}
