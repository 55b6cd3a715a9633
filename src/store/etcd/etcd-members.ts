/** Lists, adds and removes etcd members. Any voting member can serve these calls, but a learner rejects them. */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaults } from '../../model/defaults.ts';
import type { Asking, Defragmented, Member, Members, Removal } from '../members.ts';
import type { Method, StoreCredentials } from './grpc.ts';
import { type MemberClient, type MemberStatusReader, memberClient } from './member-client.ts';
import { alarmAction, alarmType, cluster, everyAlarm, maintenance } from './messages.ts';

export interface EtcdMembersOptions {
  /** Client URL of a voting member: this server's own. */
  readonly clientUrl: string;
  readonly credentials?: StoreCredentials | undefined;
  /** A shared status reader for the same member. The caller closes it. */
  readonly status?: MemberStatusReader;
  /** Resets a peer's connections to this member. Called before an unreachable member is removed. */
  readonly disconnect?: (peerUrl: string, signal: AbortSignal) => Promise<void>;
  readonly clock: Clock;
}

interface LastList {
  readonly askedAtMs: number;
  /** The Raft index before the list was read. */
  readonly raftIndex: number | undefined;
  readonly members: readonly Member[];
}

export interface OwnMembers extends Members {
  /**
   * Sets the URL at which the other members reach a server, and returns whether it changed. etcd keeps the URL of a
   * member's first start, whatever its flags say later.
   */
  updatePeerUrl(server: string, peerUrl: string, options: { readonly signal: AbortSignal }): Promise<boolean>;
  close(): void;
}

export function etcdMembers(options: EtcdMembersOptions): OwnMembers {
  return new EtcdMembers(options);
}

class EtcdMembers implements OwnMembers {
  readonly #client: MemberClient;
  readonly #clock: Clock;
  readonly #credentials: StoreCredentials | undefined;
  readonly #status: MemberStatusReader | undefined;
  readonly #disconnect: EtcdMembersOptions['disconnect'];
  #changes = 0;
  #last: LastList | undefined;

  constructor({ clientUrl, credentials, status, disconnect, clock }: EtcdMembersOptions) {
    this.#client = memberClient(clientUrl, credentials);
    this.#status = status;
    this.#disconnect = disconnect;
    this.#clock = clock;
    this.#credentials = credentials;
  }

  close(): void {
    this.#client.close();
  }

  async list({ signal, maxAgeMs = 0 }: Asking): Promise<readonly Member[]> {
    const [askedAtMs, changes] = [this.#clock.monotonic(), this.#changes];
    if (this.#last !== undefined && askedAtMs - this.#last.askedAtMs < maxAgeMs) return this.#last.members;
    const raftIndex = maxAgeMs === 0 ? undefined : await this.#raftIndex(signal, maxAgeMs);
    if (raftIndex !== undefined && raftIndex === this.#last?.raftIndex) return this.#last.members;
    const response = await this.#call('list the members', signal, cluster.list, {});
    const members = response.members.toSorted((a, b) => (a.server < b.server ? -1 : 1));
    if (changes === this.#changes) this.#last = { askedAtMs, raftIndex, members };
    return members;
  }

  /**
   * Every membership change is a Raft log entry, so an unchanged index means unchanged members. Returns undefined if
   * the member is unresponsive or has no leader, and so may be missing changes.
   */
  async #raftIndex(signal: AbortSignal, maxAgeMs: number): Promise<number | undefined> {
    const status = await this.#status?.read(signal, maxAgeMs).catch(() => undefined);
    return status?.leaderId === '0' ? undefined : status?.raftIndex;
  }

  async add(server: string, peerUrl: string, options: { readonly signal: AbortSignal }): Promise<string> {
    const members = await this.list(options);
    const there = members.find((member) => member.peerUrls.includes(peerUrl));
    if (there && (there.server === '' || there.server === server)) {
      return clusterOf(members, server, peerUrl);
    }

    refuseAdd(members, server, peerUrl);
    try {
      const learner = { peerUrls: [peerUrl], learner: true };
      await this.#change(`add server ${server}`, options.signal, cluster.add, learner);
    } catch (error) {
      // An earlier attempt added the member, but its response was lost.
      if (!/Peer URLs already exists/i.test(String(error))) throw error;
    }
    return clusterOf(await this.list(options), server, peerUrl);
  }

  async updatePeerUrl(
    server: string,
    peerUrl: string,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<boolean> {
    const { id, peerUrls } = await this.#find(server, signal);
    if (peerUrls.includes(peerUrl)) return false;

    await this.#change(`update the address of server ${server}`, signal, cluster.update, {
      id,
      peerUrls: [peerUrl],
    });
    return true;
  }

  async promote(server: string, options: { readonly signal: AbortSignal }): Promise<void> {
    const { id, learner } = await this.#find(server, options.signal);
    if (learner) await this.#change(`promote server ${server}`, options.signal, cluster.promote, { id });
  }

  async remove(server: string, { signal, isUnreachable }: Removal): Promise<void> {
    const { id, peerUrls } = await this.#find(server, signal);
    if (isUnreachable === true) for (const url of peerUrls) await this.#disconnect?.(url, signal);
    await this.#change(`remove server ${server}`, signal, cluster.remove, { id });
  }

  /** Only the leader can transfer leadership, so the request goes directly to it. */
  async handOver(from: string, to: string, { signal }: { readonly signal: AbortSignal }): Promise<void> {
    const [giver, taker] = [await this.#find(from, signal), await this.#find(to, signal)];
    const what = `cannot transfer leadership from ${from} to ${to}`;
    const call = { clock: this.#clock, signal, deadlineMs: defaults.etcdCallMs, what };
    await this.#with(giver, (client) => client.call(maintenance.moveLeader, { id: taker.id }, call));
  }

  async defragment(server: string, { signal }: { readonly signal: AbortSignal }): Promise<Defragmented> {
    const member = await this.#find(server, signal);
    const others = (await this.list({ signal })).filter(({ id }) => id !== member.id).map(({ id }) => id);
    const what = `cannot defragment etcd on ${server}`;
    const call = { clock: this.#clock, signal, deadlineMs: defaults.etcdCallMs, what };

    return await this.#with(member, async (client) => {
      const before = await client.call(maintenance.status, {}, call);
      await client.call(maintenance.defragment, {}, { ...call, deadlineMs: defaults.defragmentMs });
      const after = await client.call(maintenance.status, {}, call);
      const { alarms } = await client.call(maintenance.alarm, everyAlarm, call);
      for (const alarm of alarms) {
        // Clear the alarms of this member and of removed members, but not of the others.
        if (alarm.alarm !== alarmType.NOSPACE || others.includes(alarm.memberId)) continue;
        await client.call(maintenance.alarm, { ...alarm, action: alarmAction.DEACTIVATE }, call);
      }
      return { beforeBytes: before.dbSizeBytes, afterBytes: after.dbSizeBytes };
    });
  }

  /** Runs calls against exactly this member. */
  async #with<T>({ clientUrls }: Member, run: (client: MemberClient) => Promise<T>): Promise<T> {
    const client = memberClient(clientUrls[0] ?? '', this.#credentials);
    try {
      return await run(client);
    } finally {
      client.close();
    }
  }

  async #find(server: string, signal: AbortSignal): Promise<Member> {
    const members = await this.list({ signal });
    const found = members.find((member) => member.server === server || member.peerUrls.includes(server));
    if (found) return found;
    const names = members
      .map((member) => member.server || 'a joining etcd member that has not started')
      .join(', ');
    throw new SkepError('ResourceNotFound', `server ${server} not found`, {
      hint: `available servers: ${names}`,
    });
  }

  /** Changes the membership and invalidates the cached list. */
  async #change<T>(what: string, signal: AbortSignal, method: Method<T, object>, request: T): Promise<void> {
    try {
      await this.#call(what, signal, method, request);
    } finally {
      this.#changes++;
      this.#last = undefined;
    }
  }

  async #call<Request, Response>(
    what: string,
    signal: AbortSignal,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const call = { clock: this.#clock, signal, deadlineMs: defaults.etcdCallMs, what: `cannot ${what}` };
    try {
      return await this.#client.call(method, request, call);
    } catch (error) {
      throw signal.aborted ? error : (refusalOf(error, what) ?? error);
    }
  }
}

/** Rejects additions for which etcd would give an unclear error, or none. */
function refuseAdd(members: readonly Member[], server: string, peerUrl: string): void {
  const there = members.find((member) => member.peerUrls.includes(peerUrl));
  if (there) {
    throw new SkepError('ResourceExists', `server ${there.server} already has the address ${peerUrl}`, {
      hint: `use the existing server's name, or remove ${there.server} first`,
    });
  }
  if (members.some((member) => member.server === server)) {
    throw new SkepError(
      'ResourceExists',
      `the cluster already has a server named ${server}, at an address other than ${peerUrl}`,
      {
        hint: 'give the new server another name, or remove the old one first',
      },
    );
  }

  const learner = members.find((member) => member.learner);
  if (learner) {
    throw new SkepError(
      'Busy',
      `${learner.server || learner.peerUrls[0]} is still joining; servers join one at a time`,
      {
        hint: 'try again when that server has joined; if it cannot join, remove it using the name shown above',
      },
    );
  }
  if (members.length >= defaults.serversMax) {
    throw new SkepError(
      'InvalidRequest',
      `the cluster already has the maximum of ${members.length} servers`,
      {
        hint: 'join without the server role (--server=false), or remove a server first',
      },
    );
  }
}

/**
 * The value of `--initial-cluster` for the new member: all members and itself. etcd compares only the addresses, so a
 * member without a name gets its id.
 */
function clusterOf(members: readonly Member[], server: string, peerUrl: string): string {
  return members
    .flatMap((member) => {
      const name = member.peerUrls.includes(peerUrl) ? server : member.server || member.id;
      return member.peerUrls.map((url) => `${name}=${url}`);
    })
    .join(',');
}

interface Refusal {
  readonly pattern: RegExp;
  readonly code: 'Busy' | 'Unavailable' | 'ResourceNotFound' | 'ResourceConflict';
  readonly says: string;
  readonly hint: string;
}

/** Operator-friendly messages for etcd 3.4's membership errors. */
const refusals: readonly Refusal[] = [
  {
    pattern: /too many learner members/,
    code: 'Busy',
    says: 'another server is still joining; servers join one at a time',
    hint: 'try again when that server has joined',
  },
  {
    pattern: /can only promote a learner member which is in sync/,
    code: 'Unavailable',
    says: 'the server has not caught up with the leader yet',
    hint: 'try again in a moment; if this persists, check etcd.log on that server',
  },
  {
    pattern: /unhealthy cluster/,
    code: 'Unavailable',
    says: 'all servers must have been connected for at least five seconds',
    hint: 'try again in a few seconds; if this persists, start the server that is down, or remove it',
  },
  {
    pattern: /not enough started members/,
    code: 'ResourceConflict',
    says: 'the cluster would lose quorum',
    hint: 'start the servers that are down first',
  },
  {
    pattern: /member not found/,
    code: 'ResourceNotFound',
    says: 'the server is no longer in the cluster',
    hint: 'to list the servers: skep status',
  },
];

function refusalOf(error: unknown, what: string): SkepError | undefined {
  const text = String(error);
  const known = refusals.find(({ pattern }) => pattern.test(text));
  return (
    known && new SkepError(known.code, `cannot ${what}: ${known.says}`, { hint: known.hint, cause: error })
  );
}
