/** Allocates host ports to instances without collisions. */
import { SkepError } from '../../base/core/errors.ts';
import { intBetween, type Rng } from '../../base/core/rng.ts';

export interface PortRange {
  readonly from: number;
  readonly to: number;
}

/**
 * `count` free ports of the range. The search begins at a random port, so that two cells on one machine seldom choose
 * the same one. Undefined when there are not enough.
 */
export function pickPorts(
  range: PortRange,
  count: number,
  taken: ReadonlySet<number>,
  rng: Rng,
): number[] | undefined {
  const size = range.to - range.from + 1;
  const picked: number[] = [];
  const start = intBetween(rng, 0, Math.max(0, size - 1));
  for (let offset = 0; offset < size && picked.length < count; offset++) {
    const port = range.from + ((start + offset) % size);
    if (!taken.has(port)) picked.push(port);
  }
  return picked.length === count ? picked : undefined;
}

export interface HostPorts {
  /**
   * Replaces the ports of `holder` with the `fixed` ports and `count` free ones, and returns the latter. Throws
   * `InsufficientResources` if too few are free or a fixed port is in use.
   */
  reserve(holder: string, count: number, fixed?: readonly number[]): number[];
  /** Records the ports of an adopted container. */
  adopt(holder: string, ports: readonly number[]): void;
  release(holder: string): void;
}

export function hostPorts(range: PortRange, rng: Rng): HostPorts {
  const held = new Map<string, readonly number[]>();
  return {
    reserve(holder, count, fixed = []) {
      held.delete(holder);
      const taken = new Set([...held.values()].flat());
      const conflict = fixed.find((port) => taken.has(port));
      if (conflict !== undefined) throw heldAlready(conflict, range);
      const ports = pickPorts(range, count, new Set([...taken, ...fixed]), rng);
      if (ports === undefined) {
        throw new SkepError(
          'InsufficientResources',
          `cannot find ${count} free host ports between ${range.from} and ${range.to}`,
          { hint: "widen this host's port range, or run fewer instances that publish ports on this host" },
        );
      }
      if (count + fixed.length > 0) held.set(holder, [...ports, ...fixed]);
      return ports;
    },
    adopt(holder, ports) {
      if (ports.length > 0) held.set(holder, ports);
    },
    release: (holder) => void held.delete(holder),
  };
}

/**
 * Placement separates instances with the same fixed port, but does not know which ports this cell assigned
 * automatically.
 */
function heldAlready(port: number, { from, to }: PortRange): SkepError {
  return new SkepError(
    'InsufficientResources',
    `host port ${port} is in use by another instance on this host`,
    {
      hint: `choose a host port outside ${from} to ${to}, the range that Skep assigns automatically`,
    },
  );
}
