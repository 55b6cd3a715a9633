/** The rules of a mirrored volume, for the agents and the store that these rows play by hand. Pure. */
import type { VmName } from '../../kit/small-vms.ts';

export interface MirrorRecord {
  readonly home: VmName;
  /** Every grant raises it, so a late request changes nothing. */
  readonly term: number;
  /** The start of the mirror's host that is paired. Undefined: the home is alone, and the mirror may not take over. */
  readonly pairedStart?: number | undefined;
  /** The mirror has lost a takeover, and has not been paired since. */
  readonly mirrorDiscards?: boolean | undefined;
}

/** A line of /proc/drbd. */
export interface Device {
  readonly connection: string;
  readonly isPrimary: boolean;
  readonly disk: string;
  readonly peerDisk: string;
  readonly isMounted: boolean;
}

export interface Facts {
  readonly device: Device | undefined;
  /** The agent read it before it looked at the device. */
  readonly record: MirrorRecord;
  readonly mirrorStart: number;
  readonly isHomeServing: boolean;
}

export type HostStep = 'attach' | 'serve' | 'connect' | 'discard' | 'disconnect' | 'give_up';
export type StoreRequest = 'paired' | 'alone' | 'take';
export type Step = HostStep | StoreRequest | undefined;

/** @param text /proc/drbd and /proc/mounts */
export function readDevice(text: string, minor: number): Device | undefined {
  const line = new RegExp(`^ ${minor}: cs:(\\w+) ro:(\\w+)/\\w+ ds:(\\w+)/(\\w+)`, 'm').exec(text);
  if (line === null) return undefined;
  const [, connection = '', role, disk = '', peerDisk = ''] = line;
  const isMounted = text.includes(` /run/v${minor} `);
  return { connection, isPrimary: role === 'Primary', disk, peerDisk, isMounted };
}

const isLinked = ({ connection }: Device): boolean => /^(Connected|.*Sync|WFBitMap|Verify)/.test(connection);

export function homeStep({ device, record, mirrorStart }: Facts): Step {
  if (device === undefined) return 'attach';
  const isAlone = record.pairedStart === undefined;
  // After a boot while paired, the mirror may have more than the home. So the home waits for it.
  if (!device.isMounted && (isAlone || (isLinked(device) && device.disk === 'UpToDate'))) return 'serve';
  if (device.connection === 'StandAlone') return 'connect';
  if (!device.isMounted) return undefined;
  if (!isLinked(device)) return isAlone ? undefined : 'alone';
  const isInStep = device.disk === 'UpToDate' && device.peerDisk === 'UpToDate';
  return isInStep && record.pairedStart !== mirrorStart ? 'paired' : undefined;
}

export function mirrorStep({ device, record, mirrorStart, isHomeServing }: Facts): Step {
  if (device === undefined) return 'attach';
  if (device.isPrimary) return 'give_up';
  if (isLinked(device)) return undefined;
  const isStandAlone = device.connection === 'StandAlone';
  if (record.pairedStart === mirrorStart && device.disk === 'UpToDate') {
    // It offers only what it sees after its own disconnect, and stays disconnected until the term changes.
    if (!isStandAlone) return 'disconnect';
    return isHomeServing ? undefined : 'take';
  }
  if (!isStandAlone) return undefined;
  if (record.mirrorDiscards !== true) return 'connect';
  return isHomeServing ? 'discard' : undefined;
}

/** What the store makes of a request that `asker` made with these facts. */
export function grant(now: MirrorRecord, request: StoreRequest, asker: VmName, facts: Facts): MirrorRecord {
  if (facts.record.term !== now.term) return now;
  const term = now.term + 1;
  if (request === 'take') return { home: asker, term, mirrorDiscards: true };
  return request === 'alone' ? leaveAlone(now) : { home: asker, term, pairedStart: facts.mirrorStart };
}

export const leaveAlone = (now: MirrorRecord): MirrorRecord => ({
  ...now,
  term: now.term + 1,
  pairedStart: undefined,
});
