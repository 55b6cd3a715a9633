/** The interface for listing, changing and monitoring etcd's members. */

export interface EtcdMetrics {
  /** Why it is not serving. Empty if it is healthy. */
  readonly unhealthy: string;
  readonly version: string;
  readonly hasLeader: boolean;
  readonly dbBytes: number;
  /** Bytes that are in use. A defragmentation returns the rest to the disk. */
  readonly dbBytesInUse: number;
  readonly quotaBytes: number;
  /** p99 WAL fsync latency since startup. Undefined with too few samples. */
  readonly fsyncP99Ms: number | undefined;
  /** p99 latency of database commits. */
  readonly commitP99Ms: number | undefined;
  /** The active alarms, such as `NOSPACE` or `CORRUPT`. */
  readonly alarms: readonly string[];
}

export interface Member {
  /** etcd's id in hexadecimal. */
  readonly id: string;
  /** The server's name. '' for a learner that has not started yet. */
  readonly server: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
}

/** `maxAgeMs` allows a cached result up to this age. It defaults to 0, which always queries. */
export interface Asking {
  readonly signal: AbortSignal;
  readonly maxAgeMs?: number;
}

export interface AskingStatuses extends Asking {
  /** Also finds out which members keep up, with a read through each of them. This takes up to a second. */
  readonly checksVotes?: boolean;
}

export interface Removal {
  readonly signal: AbortSignal;
  /** The member is not responding, so its connections may be stalled. */
  readonly isUnreachable?: boolean;
}

export interface Members {
  /** Lists the members. Changes made through this object are always included, regardless of `maxAgeMs`. */
  list(options: Asking): Promise<readonly Member[]>;
  /**
   * Adds a learner, unless a member with this peer URL exists. Returns the value of `--initial-cluster` for it. Throws
   * `InvalidRequest` above seven servers, `Busy` while another learner catches up.
   */
  add(server: string, peerUrl: string, options: { readonly signal: AbortSignal }): Promise<string>;
  /** Promotes a learner to a voter. Idempotent. Throws `Unavailable` until the learner has caught up. */
  promote(server: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /**
   * Removes a member by server name, or by peer URL if it never started and has no name. Throws `ResourceNotFound` if
   * there is none.
   */
  remove(server: string, options: Removal): Promise<void>;
  /** Transfers Raft leadership between voters, identified by server name. Throws `Unavailable` on failure. */
  handOver(from: string, to: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /**
   * Reclaims free space in a member's database and clears its NOSPACE alarm. The member is unresponsive for a few
   * seconds per GiB.
   */
  defragment(server: string, options: { readonly signal: AbortSignal }): Promise<Defragmented>;
}

/** The size of a member's database before and after defragmentation. */
export interface Defragmented {
  readonly beforeBytes: number;
  readonly afterBytes: number;
}

/** The status of this server's own etcd member. */
export interface MemberStatus {
  readonly memberId: string;
  readonly version?: string;
  readonly leaderId: string;
  readonly raftTerm: number;
  readonly learner: boolean;
  readonly dbSizeBytes: number;
  /** The committed Raft index. Its lag is the difference from the highest member's index. */
  readonly raftIndex: number;
  /**
   * False if the member responds but cannot serve a quorum read. It may be partitioned, so its vote is not counted.
   * Unset if not checked.
   */
  readonly keepsUp?: boolean;
  /** A member has used up its quota, so all of them refuse writes. */
  readonly isFull?: boolean;
}
