/** Filters for privileges, egress rules and devices. Workloads without such requirements skip them. */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import { type ContainerRight, howToAllow, isAllowed, rightText } from '../../../model/container-rights.ts';
import { deviceText, gpu } from '../../../model/devices.ts';
import type { Filter, Seat } from './filter.ts';

const deniedOn = ({ allowed }: AuctionCell, { needs }: Work): ContainerRight[] =>
  (needs?.rights ?? []).filter((right) =>
    allowed === undefined ? right.setting !== 'allowPrivileged' : !isAllowed(right, allowed),
  );

const rights: Filter = {
  name: 'rights',
  applies: ({ needs }) => needs !== undefined && needs.rights.length > 0,
  passes: ({ cell }, work) => deniedOn(cell, work).length === 0,
  cause: ({ needs }) => ({ code: 'rights', wanted: needs?.rights.map(rightText) }),
  lack: ({ cell }, work) => ({
    lacks: `permission for ${deniedOn(cell, work).map(rightText).join(', ')}`,
    change: `${howToAllow(deniedOn(cell, work))} on ${cell.cellId}, and reload its agent`,
  }),
};

const serviceAddresses: Filter = {
  name: 'service addresses',
  applies: ({ needs }) => needs?.limitsEgress === true,
  passes: ({ cell }) => cell.hasServiceAddresses === true,
  cause: () => ({ code: 'service-addresses' }),
  lack: ({ cell }) => ({
    lacks: 'service networking, which egress rules require',
    change: `enable service networking on ${cell.cellId} (for instructions, run 'skep doctor' on that host)`,
  }),
};

const steps: Filter = {
  name: 'steps',
  applies: ({ needs }) => needs?.runsSteps === true,
  passes: ({ cell }) => cell.runsSteps === true,
  cause: () => ({ code: 'steps' }),
  lack: ({ cell }) => ({
    lacks: 'a static busybox binary, or a Skep version that supports steps',
    change: `run 'apt-get install busybox-static' on ${cell.cellId}, or upgrade Skep on that host`,
  }),
};

const countOn = ({ devices }: AuctionCell, name: string): number =>
  devices?.find((device) => device.name === name)?.count ?? 0;

/** The number of free devices, which is negative if a device was unplugged while in use. */
export const freeDevicesOn = (seat: Seat, name: string): number =>
  countOn(seat.cell, name) - seat.devicesTaken(name);

/** Returns the shortfall for each device name. */
function beyond({ needs }: Work, has: (name: string) => number): [string, number][] {
  const missing: [string, number][] = [];
  for (const [name, count] of needs?.devices ?? [])
    if (count > has(name)) missing.push([name, count - has(name)]);
  return missing;
}

const absentOn = ({ cell }: Seat, work: Work) => beyond(work, (name) => countOn(cell, name));
const inUseOn = (seat: Seat, work: Work) => beyond(work, (name) => freeDevicesOn(seat, name));
const wantedBy = ({ needs }: Work): string[] => [...(needs?.devices ?? [])].map(deviceText);

function howToAdd({ cellId, devices }: AuctionCell, [name, count]: readonly [string, number]): string {
  const problem = devices?.find((device) => device.name === name)?.problem;
  if (problem !== undefined) return `reconnect the device on ${cellId}, where ${problem}`;
  const what = deviceText([name, count]);
  return name === gpu
    ? `install ${what} in ${cellId}`
    : `add ${what} to cell.devices on ${cellId}, and reload its agent`;
}

const devices: Filter = {
  name: 'devices',
  // Freeing a device is easier than adding one, so a cell that has or should have such devices is a closer match.
  effort: (seat, work) =>
    absentOn(seat, work).every(([name]) => seat.cell.devices?.some((device) => device.name === name)) ? 3 : 5,
  applies: ({ needs }) => needs !== undefined && needs.devices.size > 0,
  passes: (seat, work) => absentOn(seat, work).length === 0,
  cause: (work) => ({ code: 'devices', wanted: wantedBy(work) }),
  lack: (seat, work) => ({
    lacks: absentOn(seat, work).map(deviceText).join(', '),
    change: absentOn(seat, work)
      .map((device) => howToAdd(seat.cell, device))
      .join('; and '),
  }),
};

/** Preemption can make a cell pass this one. A cell with too few devices fails the filter above instead. */
export const freeDevices: Filter = {
  name: 'devices in use',
  applies: (work) => devices.applies(work),
  passes: (seat, work) => inUseOn(seat, work).length === 0 || !devices.passes(seat, work),
  cause: (work) => ({ code: 'devices-in-use', wanted: wantedBy(work) }),
  lack(seat, work) {
    const what = inUseOn(seat, work).map(deviceText).join(', ');
    return { lacks: `${what} (in use)`, change: `free ${what} on ${seat.cell.cellId}` };
  },
};

/** These only apply at placement. A running instance stays even if its cell changes. */
export const needFilters: readonly Filter[] = [devices, rights, serviceAddresses, steps];
