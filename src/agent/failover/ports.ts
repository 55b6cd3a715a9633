/** The host interfaces and local state that automatic failover uses. */
import { z } from 'zod';
import { failoverPairSchema } from '../../model/volume-failover.ts';

/** Lets the next agent continue a failover. Its times are uptimes, so it is valid only until the host reboots. */
const standbyProgressSchema = z.object({
  boot: z.string(),
  /** When each copy's sync began, by set ID. */
  syncs: z.record(z.string(), z.object({ uptime: z.number(), wall: z.number() })),
  /** The state of each watch, by pair ID. */
  watches: z.record(
    z.string(),
    z.object({
      isAcknowledged: z.boolean(),
      isHomeRebooting: z.boolean(),
      outage: z.object({ attempt: z.string(), silentMs: z.number(), at: z.number() }).optional(),
    }),
  ),
});

export const savedFailoverSchema = z.object({
  keys: z.object({ publicKey: z.string(), privateKey: z.string() }),
  /** Pairs in which this host is the home. */
  homes: z.array(
    z.object({
      pair: failoverPairSchema,
      /** The standby host has responded, so the permit is enforced. */
      isArmed: z.boolean(),
      isFenced: z.boolean(),
      /** Root lifted the fence. This lasts until the next permit. */
      isLifted: z.boolean(),
      isReplaced: z.boolean(),
      /** Set for a handover. Its containers stay fenced and cannot start until the pair ends, regardless of permits. */
      isBlocked: z.boolean().optional(),
    }),
  ),
  /** Pairs in which this host is the standby. */
  standbys: z.array(failoverPairSchema),
  consents: z.array(z.string()),
  progress: standbyProgressSchema.optional(),
  /** The containers to fence, saved so that fencing never waits for Docker or a server. */
  instances: z.array(
    z.object({
      instanceGuid: z.string(),
      name: z.string(),
      address: z.string(),
      sets: z.array(z.string()),
      containers: z.array(z.string()).optional(),
    }),
  ),
});
export type SavedFailover = z.infer<typeof savedFailoverSchema>;
export type GuardedInstance = SavedFailover['instances'][number];

export interface FailoverPorts {
  /** Identifies the host's current boot. */
  readonly boot: string;
  /** A monotonic clock that keeps running across agent restarts. */
  uptimeMs(): number;
  load(): SavedFailover | undefined;
  /** Resolves once the state is durable. */
  save(state: SavedFailover): Promise<void>;
  createKeys(): SavedFailover['keys'];
  /** Computes a signature that only the two hosts of a pair can produce. */
  sign(text: string, privateKey: string, peerKey: string): string;
  /** Opens the datagram socket, unless it is already open. */
  listen(receive: (datagram: string) => void): void;
  send(address: string, datagram: string): void;
  /** Whether a host's kernel responds. Throws if this host cannot send the probe. */
  probe(address: string): Promise<boolean>;
  canFence(): boolean;
  /** Drops all traffic to and from exactly these container addresses. */
  fence(addresses: readonly string[]): Promise<void>;
  /** Asks the kernel whether any process belongs to these containers or mounts these directories. Throws if unsure. */
  hasProcesses(containerIds: readonly string[], directories: readonly string[]): Promise<boolean>;
  /** Whether root has run `skep unfence` since the last call. */
  takeLiftRequest(): boolean;
}

export function fencedInstances({ homes, instances }: Pick<SavedFailover, 'homes' | 'instances'>) {
  const fenced = homes.filter(
    ({ isFenced, isLifted, isReplaced, isBlocked }) => isReplaced || isBlocked || (isFenced && !isLifted),
  );
  const sets = new Set(fenced.map(({ pair }) => pair.data));
  return instances.filter((instance) => instance.sets.some((set) => sets.has(set)));
}
