/** Parses Linux /proc files to identify processes and listening sockets. */
import { statField } from '../../base/core/proc-stat.ts';

export interface ProcessStat {
  /** Clock ticks after boot. Together with the pid it identifies one process for ever. */
  readonly startTime: number;
  /** The process has exited but has not been reaped yet. */
  readonly dead: boolean;
}

/** Parses `/proc/PID/stat`. Returns undefined for malformed text. */
export function parseStat(text: string): ProcessStat | undefined {
  const since = statField(text, 'startTime');
  const startTime = Number(since);
  if (since === '' || !Number.isSafeInteger(startTime)) return undefined;
  const state = statField(text, 'state');
  return { startTime, dead: state === 'Z' || state === 'X' };
}

/** Splits `/proc/PID/cmdline` into arguments. */
export function parseCmdline(text: string): string[] {
  return text.split('\0').filter((word) => word !== '');
}

const listening = '0A';

/**
 * The inode of the socket that accepts connections to an address and port. It may listen on that address, on all
 * addresses, or on all IPv6 addresses, which includes IPv4.
 * @param tables the text of `/proc/net/tcp`, and of `/proc/net/tcp6`
 */
export function listenerInode(tables: string, address: string, port: number): string | undefined {
  const hexPort = port.toString(16).toUpperCase().padStart(4, '0');
  const any = '00000000';
  const own = address.includes(':')
    ? [hexIpv6(address)]
    : [hexIpv4(address), any, `0000000000000000FFFF0000${hexIpv4(address)}`];
  const places = [...own, any.repeat(4)].map((place) => [place, hexPort].join(':'));
  for (const line of tables.split('\n')) {
    const [, local, , state, , , , , , inode] = line.trim().split(/\s+/);
    if (state === listening && local !== undefined && places.includes(local)) return inode;
  }
  return undefined;
}

/** 127.0.0.1 → 0100007F, as a little-endian kernel prints it. */
function hexIpv4(address: string): string {
  const bytes = address.split('.').map((byte) => Number(byte).toString(16).toUpperCase().padStart(2, '0'));
  return bytes.toReversed().join('');
}

/** ::1 → 00000000000000000000000001000000: each four-byte group is reversed. */
function hexIpv6(address: string): string {
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  const zeroes = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const hex = [...head, ...zeroes, ...tail].map((group) => group.toUpperCase().padStart(4, '0')).join('');
  return hex.replace(/(..)(..)(..)(..)/g, '$4$3$2$1');
}
