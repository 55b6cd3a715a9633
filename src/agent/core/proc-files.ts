/** Reads the metrics that the kernel gives in /proc; see proc(5). */

/** Clock ticks since the host started. */
export interface CpuTicks {
  readonly busy: number;
  readonly total: number;
  readonly cores: number;
}

/** /proc/stat. Guests are already part of user and nice. Waiting for a disk does not count as busy. */
export function parseCpu(stat: string): CpuTicks {
  const [first = '', ...rest] = stat.split('\n');
  const [user = 0, nice = 0, system = 0, idle = 0, wait = 0, irq = 0, soft = 0, stolen = 0] = first
    .trim()
    .split(/\s+/)
    .slice(1)
    .map(Number);
  const busy = user + nice + system + irq + soft + stolen;
  return { busy, total: busy + idle + wait, cores: rest.filter((line) => /^cpu\d/.test(line)).length };
}

export interface MemoryBytes {
  readonly total: number;
  /** Excludes memory that the kernel can reclaim. */
  readonly used: number;
  readonly swapUsed: number;
}

/** Parses /proc/meminfo. */
export function parseMemory(meminfo: string): MemoryBytes {
  const bytesOf = (name: string): number =>
    1_024 * Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(meminfo)?.[1] ?? 0);
  const total = bytesOf('MemTotal');
  return {
    total,
    used: total - bytesOf('MemAvailable'),
    swapUsed: bytesOf('SwapTotal') - bytesOf('SwapFree'),
  };
}

/** Parses the available and total memory from /proc/meminfo, in MiB. */
export function memoryMb(meminfo: string): { availableMb: number; totalMb: number } {
  const { total, used } = parseMemory(meminfo);
  return { availableMb: Math.floor((total - used) / 2 ** 20), totalMb: Math.floor(total / 2 ** 20) };
}

export interface NetworkBytes {
  readonly rxBytes: number;
  readonly txBytes: number;
}

/**
 * Interfaces to exclude, because their traffic is internal or counted elsewhere: loopback, bridges and container veths.
 */
const innerInterface = /^(lo|veth.*|docker\d+|docker_gwbridge|br-.*|virbr\d+|cni\d+|flannel.*|podman\d+)$/;

/** Sums the traffic in a container's /proc/net/dev, excluding loopback. */
export function parseContainerNetwork(dev: string): NetworkBytes {
  return sumInterfaces(dev, (name) => name !== 'lo');
}

/** Parses a host's /proc/net/dev, counting only external traffic. */
export function parseHostNetwork(dev: string): NetworkBytes {
  return sumInterfaces(dev, (name) => !innerInterface.test(name));
}

function sumInterfaces(dev: string, counts: (name: string) => boolean): NetworkBytes {
  let rxBytes = 0;
  let txBytes = 0;
  for (const line of dev.split('\n')) {
    const colon = line.indexOf(':');
    if (colon < 0 || !counts(line.slice(0, colon).trim())) continue;
    const fields = line
      .slice(colon + 1)
      .trim()
      .split(/\s+/);
    rxBytes += Number(fields[0]);
    txBytes += Number(fields[8]);
  }
  return { rxBytes, txBytes };
}

export interface DiskBytes {
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/** Only whole disks. Partitions and devices on top of disks would be counted twice. */
const wholeDisk = /^((s|h|v|xv)d[a-z]+|nvme\d+n\d+|mmcblk\d+|pmem\d+|nbd\d+)$/;
/** Linux always counts in sectors of this size. */
const sectorBytes = 512;

/** Sums the bytes read and written in /proc/diskstats. */
export function parseDisks(diskstats: string): DiskBytes {
  let readBytes = 0;
  let writtenBytes = 0;
  for (const line of diskstats.split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (!wholeDisk.test(fields[2] ?? '')) continue;
    readBytes += sectorBytes * Number(fields[5]);
    writtenBytes += sectorBytes * Number(fields[9]);
  }
  return { readBytes, writtenBytes };
}
