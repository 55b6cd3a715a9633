/**
 * Decides which server to add or remove next, and when. The leader checks every two seconds and makes one change at a
 * time.
 *
 * A lost server is removed before its replacement is added. This is equally safe, because 2 of 2 and 2 of 3 tolerate
 * the same failures, and etcd rejects new members while one is down. Growth always targets an odd number, because an
 * even number adds no fault tolerance.
 */
import type { BrainSettings } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import type { Millis } from '../../model/ids.ts';
import {
  automatic,
  type MeshLinks,
  majorityOf,
  type Quorum,
  type QuorumChange,
  withoutVoter,
} from '../../model/quorum.ts';

export interface MemberView {
  /** Its name. A learner that never started has only its peer URL. */
  readonly server: string;
  readonly isLearner: boolean;
  /** Whether its etcd responds to the leader. */
  readonly isReachable: boolean;
  /** Whether it is the Raft leader. */
  readonly leads: boolean;
}

/** An online host. */
export interface HostView {
  readonly name: string;
  readonly zone: string;
  /** The host meets the requirements for a server, and its settings allow it. */
  readonly canServe: boolean;
  /** It already runs as a server. */
  readonly serves: boolean;
  /** An operator cordoned or drained it. */
  readonly isCordoned: boolean;
  readonly version: string;
  /** When this leader first saw it. */
  readonly seenSince: Millis;
  /** When its agent started. */
  readonly registeredAt: Millis;
}

export type QuorumSettings = Pick<BrainSettings, 'autoServers' | 'wantedServers' | 'serverReplaceAfterMs'>;

export interface QuorumInput {
  readonly members: readonly MemberView[];
  readonly hosts: readonly HostView[];
  readonly record: Quorum;
  readonly settings: QuorumSettings;
  /** Unset if the cluster has no mesh. */
  readonly mesh?: MeshLinks | undefined;
  readonly now: Millis;
}

/** A membership change, with its due time and description. */
interface Step {
  readonly at: Millis;
  readonly text: string;
  readonly change: Pick<QuorumChange, 'kind' | 'server' | 'reason'>;
}

/** No change is possible yet. `text` gives the reason. */
interface Wait {
  readonly text: string;
  readonly at?: undefined;
}

/** Returns the updated record: unresponsive servers, the next action, and any change that starts now. */
export function planQuorum(given: QuorumInput): Quorum {
  const { now } = given;
  const silentSince = silentNow(given);
  const { next: _next, awaited: _awaited, ...before } = given.record;
  const kept = { ...before, silentSince, passedOver: stillPassedOver(before, now), ...stillAwaited(given) };
  if (kept.change !== undefined) return kept;

  const input = { ...given, record: kept };
  const step = input.settings.autoServers ? nextStep(input) : undefined;
  if (step === undefined) return kept;
  if (step.at === undefined) return { ...kept, next: { text: step.text } };
  if (step.at > now) return { ...kept, next: { text: step.text, at: step.at } };
  return { ...kept, change: { ...step.change, at: now, by: automatic } };
}

/** A single response resets a server's unresponsive timer. */
function silentNow({ members, record, now }: QuorumInput): Quorum['silentSince'] {
  const silent = members.filter(({ isReachable }) => !isReachable);
  return Object.fromEntries(silent.map(({ server }) => [server, record.silentSince[server] ?? now]));
}

function stillPassedOver({ passedOver }: Quorum, now: Millis): Quorum['passedOver'] {
  return Object.fromEntries(Object.entries(passedOver).filter(([, { until = Infinity }]) => until > now));
}

/** Stops waiting for servers that have rejoined or missed the deadline. */
function stillAwaited({ record, members, now }: QuorumInput): Pick<Quorum, 'awaited'> {
  const { servers = [], until = 0 } = record.awaited ?? {};
  const left = servers.filter((server) => !members.some((member) => member.server === server));
  return left.length === 0 || until <= now ? {} : { awaited: { servers: left, until } };
}

function nextStep(input: QuorumInput): Step | Wait | undefined {
  const { silentSince } = input.record;
  const voters = input.members.filter(({ isLearner }) => !isLearner);
  const reachable = voters.filter(({ isReachable }) => isReachable).length;
  // Nothing can be written without quorum, so this member list must be stale.
  if (reachable < majorityOf(voters.length)) return undefined;

  const learner = input.members.find(({ isLearner }) => isLearner);
  if (learner !== undefined) return aboutLearner(learner, input);
  const lost = longestSilent(voters, silentSince);
  if (lost !== undefined) return aboutLost(lost, voters, input);
  return aboutGrowth(voters, input);
}

/** A new member is unresponsive until its etcd has started. */
const learnerStartMs = 30_000;

/** Servers join one at a time, so wait for the learner, or remove it if it stays unresponsive. */
function aboutLearner(
  { server }: MemberView,
  { record, now, settings: { serverReplaceAfterMs } }: QuorumInput,
): Step | Wait {
  const since = record.silentSince[server];
  if (since === undefined || now - since < Math.min(learnerStartMs, serverReplaceAfterMs))
    return { text: `${server} is joining` };
  return {
    at: since + serverReplaceAfterMs,
    text: `${server} stopped responding while joining, and will be removed`,
    change: { kind: 'remove', server, reason: 'the server stopped responding while joining' },
  };
}

interface Lost {
  readonly server: string;
  readonly since: Millis;
}

function longestSilent(voters: readonly MemberView[], silentSince: Quorum['silentSince']): Lost | undefined {
  const lost = voters.flatMap(({ server }): Lost[] => {
    const since = silentSince[server];
    return since === undefined ? [] : [{ server, since }];
  });
  return lost.sort((a, b) => a.since - b.since || (a.server < b.server ? -1 : 1))[0];
}

function aboutLost(
  { server, since }: Lost,
  voters: readonly MemberView[],
  input: QuorumInput,
): Step | Wait | undefined {
  const { wantedServers, serverReplaceAfterMs } = input.settings;
  if (!withoutVoter(voters, server).isSafe) return undefined;
  const at = since + serverReplaceAfterMs;
  const minutes = formatMinutes(serverReplaceAfterMs);
  if (voters.length > wantedServers) {
    const reason = `unresponsive for ${minutes}, and the cluster needs only ${wantedServers} servers`;
    return {
      at,
      text: `${server} is unresponsive and will be removed`,
      change: { kind: 'remove', server, reason },
    };
  }

  const [heir] = candidates(input);
  if (heir === undefined) {
    const fix = `Bring ${server} back, or add a host to replace it`;
    return { text: `${server} is unresponsive, and no other host can become a server. ${fix}` };
  }
  const reason = `unresponsive for ${minutes}; ${heir.name} replaces it`;
  return { at, text: `${heir.name} replaces ${server}`, change: { kind: 'remove', server, reason } };
}

function aboutGrowth(voters: readonly MemberView[], input: QuorumInput): Step | Wait | undefined {
  const { wantedServers } = input.settings;
  if (voters.length >= wantedServers) return undefined;
  const missing = voters.length % 2 === 0 ? 1 : 2;
  const { found, awaited } = heirs(input, missing);
  const [first, second] = found;
  if (awaited !== undefined && found.length < missing) {
    return {
      text: `${voters.length} of ${wantedServers} servers: waiting for ${awaited.servers.join(' and ')} to rejoin`,
    };
  }
  if (first === undefined || found.length < missing) {
    const more = `${missing} more ${missing === 1 ? 'host' : 'hosts'} that can be a server${input.mesh ? ' without a relay' : ''}`;
    return { text: `${voters.length} of ${wantedServers} servers: waiting for ${more}` };
  }

  const last = missing === 1 ? first : (second ?? first);
  const together = voters.length + missing;
  const settledAt = Math.max(first.seenSince, last.seenSince) + defaults.serverSettleMs;
  const becomes = `${first.name} becomes a server`;

  return {
    at: Math.max(settledAt, awaited?.until ?? 0),
    text:
      awaited === undefined
        ? becomes
        : `waiting for ${awaited.servers.join(' and ')} to rejoin; otherwise ${becomes}`,
    change: {
      kind: 'add',
      server: first.name,
      reason: `server ${voters.length + 1} of ${together}`,
    },
  };
}

/** Former servers can rejoin immediately. Other hosts are only promoted once the wait for them has ended. */
function heirs(
  input: QuorumInput,
  missing: number,
): { readonly found: readonly HostView[]; readonly awaited: Quorum['awaited'] } {
  const { awaited } = input.record;
  const all = candidates(input);
  const best = (some: readonly HostView[]) => (missing === 1 ? some : bestPair(some, input.mesh));
  const former = best(all.filter(({ name }) => awaited?.servers.includes(name)));
  return former.length < missing ? { found: best(all), awaited } : { found: former, awaited: undefined };
}

/** Round-trip times closer than this are treated as equal, so that jitter does not affect the choice. */
const nearMs = 20;

/**
 * Ranks hosts by having an endpoint, fewest servers in their zone, latency to the servers, then agent uptime. In a
 * mesh, a host needs a direct path to every responsive server.
 */
function candidates({ hosts, members, record, mesh }: QuorumInput): HostView[] {
  const servers = new Set(members.map(({ server }) => server));
  const perZone = new Map<string, number>();
  for (const { name, zone } of hosts) {
    if (servers.has(name)) perZone.set(zone, (perZone.get(zone) ?? 0) + 1);
  }

  const living = members.filter(({ isReachable }) => isReachable);
  const distance = ({ name }: HostView): number => {
    const trips = living.map(({ server }) => (mesh ? (mesh.directMs(name, server) ?? Infinity) : 0));
    return Math.floor(Math.max(0, ...trips) / nearMs);
  };
  const isHidden = ({ name }: HostView): number => Number(mesh?.hasEndpoint(name) === false);

  return hosts
    .filter((host) => {
      const { name, canServe, serves, isCordoned } = host;
      const isFree = !servers.has(name) && !serves && record.passedOver[name] === undefined;
      return canServe && !isCordoned && isFree && distance(host) < Infinity;
    })
    .sort(
      (a, b) =>
        isHidden(a) - isHidden(b) ||
        (perZone.get(a.zone) ?? 0) - (perZone.get(b.zone) ?? 0) ||
        distance(a) - distance(b) ||
        a.registeredAt - b.registeredAt ||
        (a.name < b.name ? -1 : 1),
    );
}

/** Returns the best two hosts with a direct path between them, or else the single best host. */
function bestPair(all: readonly HostView[], mesh: MeshLinks | undefined): readonly HostView[] {
  if (mesh === undefined) return all;
  for (const first of all) {
    const second = all.find(
      ({ name }) => name !== first.name && mesh.directMs(first.name, name) !== undefined,
    );
    if (second !== undefined) return [first, second];
  }
  return all.slice(0, 1);
}

function formatMinutes(ms: number): string {
  return ms < 60_000 ? `${Math.round(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}
