/** The port to the members of etcd's cluster: their list, changes to it, and their health. */

export interface EtcdMetrics {
  /** Why it does not serve. '' when it does. */
  readonly unhealthy: string;
  readonly version: string;
  readonly hasLeader: boolean;
  readonly dbBytes: number;
  /** Bytes that are in use. A defragmentation returns the rest to the disk. */
  readonly dbBytesInUse: number;
  readonly quotaBytes: number;
  /** 99 of 100 syncs of its log took at most this long, since it started. Undefined: too few syncs. */
  readonly fsyncP99Ms: number | undefined;
  /** The same for commits to its database. */
  readonly commitP99Ms: number | undefined;
  /** `NOSPACE`, `CORRUPT`. */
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

/** `maxAgeMs`: an answer that is at most this old may be returned. 0 or absent: always asks. */
export interface Asking {
  readonly signal: AbortSignal;
  readonly maxAgeMs?: number;
}

export interface AskingStatuses extends Asking {
  /** Also finds out which members keep up, with a read through each of them. This takes up to a second. */
  readonly checksVotes?: boolean;
}

export interface Members {
  /** Always shows changes that were made through this object, whatever `maxAgeMs` is. */
  list(options: Asking): Promise<readonly Member[]>;
  /**
   * Adds a learner, unless a member with this peer URL exists. Returns the value of `--initial-cluster` for it. Throws
   * `InvalidRequest` above seven servers, `Busy` while another learner catches up.
   */
  add(server: string, peerUrl: string, options: { readonly signal: AbortSignal }): Promise<string>;
  /**
   * Makes a learner a voter. This is no error when it already is one. Throws `Unavailable` while it has not caught up.
   */
  promote(server: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /**
   * Removes a member by server name, or by peer URL if it never started and has no name. Throws `ResourceNotFound` if
   * there is none.
   */
  remove(server: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /** Gives Raft's leadership from one voter to another, both by server name. Throws `Unavailable` when it fails. */
  handOver(from: string, to: string, options: { readonly signal: AbortSignal }): Promise<void>;
  /**
   * Makes a member return free space in its database to the disk, and ends its alarm about missing space. The member
   * does not answer for some seconds for each gibibyte.
   */
  defragment(server: string, options: { readonly signal: AbortSignal }): Promise<Defragmented>;
}

/** The size of the member's database. */
export interface Defragmented {
  readonly beforeBytes: number;
  readonly afterBytes: number;
}

/** This server's own member. */
export interface MemberStatus {
  readonly memberId: string;
  readonly version?: string;
  readonly leaderId: string;
  readonly raftTerm: number;
  readonly learner: boolean;
  readonly dbSizeBytes: number;
  /** How much of its log is committed. The difference to the highest member is its lag. */
  readonly raftIndex: number;
  /**
   * False: the member answers, but no majority answers through it. It may be cut off from the others, and its vote does
   * not count. Absent: not checked.
   */
  readonly keepsUp?: boolean;
  /** A member has used up its quota, so all of them refuse writes. */
  readonly isFull?: boolean;
}
