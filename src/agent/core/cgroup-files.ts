/**
 * Parses cgroup v1 and v2 files, which report a container's resource usage. The kernel documents them in cgroup-v1/ and
 * cgroup-v2.rst.
 */

/** Values this high mean no limit, which cgroup v1 reports as the largest possible number. */
const noLimitBytes = 2 ** 60;
/** Major numbers of devices layered on other disks, whose I/O would be counted twice. */
export type StackedMajors = ReadonlySet<string>;

/**
 * Parses the major numbers of loop, RAID and device-mapper devices from /proc/devices, since device-mapper's is
 * assigned dynamically.
 */
export function parseStackedMajors(devices: string): StackedMajors {
  const blocks = devices.slice(devices.indexOf('Block devices:'));
  return new Set(
    [...blocks.matchAll(/^ *(\d+) (?:loop|md|mdp|device-mapper)$/gm)].map(([, major = '']) => major),
  );
}

/** The number in a file. Undefined for anything else, such as `max`. */
export function parseNumber(text: string): number | undefined {
  const trimmed = text.trim();
  return /^\d+$/.test(trimmed) ? Number(trimmed) : undefined;
}

/** Undefined when there is no limit. */
export function parseLimit(text: string): number | undefined {
  const limit = parseNumber(text);
  return limit === undefined || limit >= noLimitBytes ? undefined : limit;
}

/** The value of a name in a file with `name value` lines, such as memory.stat. */
export function parseStat(text: string, name: string): number | undefined {
  const at = text.startsWith(`${name} `) ? 0 : text.indexOf(`\n${name} `) + 1;
  if (at === 0 && !text.startsWith(`${name} `)) return undefined;
  const end = text.indexOf('\n', at);
  return parseNumber(text.slice(at + name.length + 1, end < 0 ? undefined : end));
}

export interface IoBytes {
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/** Version 2, io.stat: `8:0 rbytes=1 wbytes=2 rios=3 …`. */
export function parseIoStat(text: string, stacked: StackedMajors): IoBytes {
  let readBytes = 0;
  let writtenBytes = 0;
  for (const line of text.split('\n')) {
    if (stacked.has(majorOf(line))) continue;
    readBytes += Number(/ rbytes=(\d+)/.exec(line)?.[1] ?? 0);
    writtenBytes += Number(/ wbytes=(\d+)/.exec(line)?.[1] ?? 0);
  }
  return { readBytes, writtenBytes };
}

/** Version 1, blkio.throttle.io_service_bytes: `8:0 Read 1`. */
export function parseServiceBytes(text: string, stacked: StackedMajors): IoBytes {
  let readBytes = 0;
  let writtenBytes = 0;
  for (const line of text.split('\n')) {
    if (stacked.has(majorOf(line))) continue;
    const [, operation, bytes] = line.split(' ');
    if (operation === 'Read') readBytes += Number(bytes);
    if (operation === 'Write') writtenBytes += Number(bytes);
  }
  return { readBytes, writtenBytes };
}

const majorOf = (line: string): string => line.slice(0, line.indexOf(':'));
