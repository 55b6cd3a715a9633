/** Combines the reports from both ends of each path, and diagnoses why a direct path is missing. */
import { type HeardReport, type PeerReport, reportFreshMs } from '../../../api/mesh/mesh-report.ts';
import type { MeshPath } from '../../../api/mesh/path-routes.ts';
import { someNames } from '../../../api/status/problem.ts';
import { splitPort } from '../../../model/address.ts';
import { type MeshHost, meshMtu } from '../../../model/mesh.ts';
import { isNarrow } from '../../../wording/mesh/path-text.ts';

export type Fault = NonNullable<MeshPath['fault']>;
type Host = Pick<MeshHost, 'name' | 'endpoint'>;

/** The bytes that WireGuard and IPv6 add to each packet. */
const overheadBytes = 80;

export class PathMap {
  /** Sorted by name. */
  readonly hosts: readonly Host[];
  readonly #reports: ReadonlyMap<string, HeardReport>;
  readonly #peers = new Map<string, ReadonlyMap<string, PeerReport>>();
  /** Hosts that report and have no direct path at all. */
  readonly #alone: ReadonlySet<string>;
  readonly #blocked: ReadonlyMap<string, Fault | undefined>;

  constructor(hosts: readonly Host[], reports: ReadonlyMap<string, HeardReport>) {
    this.hosts = hosts.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.#reports = new Map([...reports].filter(([, { ageMs }]) => ageMs < reportFreshMs));
    for (const [name, { report }] of this.#reports)
      this.#peers.set(name, new Map(report.peers.map((one) => [one.peer, one])));
    const alone = [...this.#reports].filter(([, { report }]) => !report.peers.some(({ direct }) => direct));
    this.#alone = new Set(alone.map(([name]) => name));
    this.#blocked = new Map(this.hosts.map((host) => [host.name, this.#whyBlocked(host)]));
  }

  reportOf(name: string): HeardReport['report'] | undefined {
    return this.#reports.get(name)?.report;
  }

  /** Why UDP does not pass between this host and others. */
  blockOf(name: string): Fault | undefined {
    return this.#blocked.get(name);
  }

  /** A dead host's last report stays fresh for 25 s, so a finding needs both ends to agree. */
  bothSay(a: string, b: string, test: (end: PeerReport) => boolean): boolean {
    const ends = this.#ends(a, b);
    return ends.length === 2 && ends.every(test);
  }

  all(): MeshPath[] {
    return this.hosts.flatMap((a, at) => this.hosts.slice(at + 1).map((b) => this.#path(a, b)));
  }

  /** The round trip, if both ends use the direct path and large packets pass. */
  directMs(a: string, b: string): number | undefined {
    const isGood = ({ answers, via, largestPacket = meshMtu }: PeerReport): boolean =>
      answers && via === undefined && largestPacket >= meshMtu;
    return this.bothSay(a, b, isGood) ? (least(this.#ends(a, b), 'roundTripMs') ?? 0) : undefined;
  }

  /** Returns both ends' reports, with handshake ages adjusted to now. */
  #ends(a: string, b: string): PeerReport[] {
    const end = (from: string, to: string): PeerReport[] => {
      const said = this.#peers.get(from)?.get(to);
      if (said?.handshakeAgeMs === undefined) return said ? [said] : [];
      return [{ ...said, handshakeAgeMs: said.handshakeAgeMs + (this.#reports.get(from)?.ageMs ?? 0) }];
    };
    return [...end(a, b), ...end(b, a)];
  }

  #path(a: Host, b: Host): MeshPath {
    const ends = this.#ends(a.name, b.name);
    const hosts: MeshPath['hosts'] = [a.name, b.name];
    const handshakeAgeMs = least(ends, 'handshakeAgeMs');
    if (ends.length === 0)
      return { hosts, state: 'unknown', fault: this.#ofHosts(a, b) ?? this.#ofSilence(a, b) };
    if (ends.some(({ answers }) => !answers)) {
      const fault = this.#ofHosts(a, b) ?? this.#ofSilence(a, b) ?? noAnswer(a, b);
      return { hosts, state: 'broken', handshakeAgeMs, fault };
    }
    const via = ends.find((end) => end.via !== undefined)?.via;
    const path: MeshPath = {
      hosts,
      state: via === undefined ? 'direct' : 'relayed',
      via,
      roundTripMs: least(ends, 'roundTripMs'),
      handshakeAgeMs,
      largestPacket: least(ends, 'largestPacket'),
    };
    if (isNarrow(path)) return { ...path, fault: tooNarrow(path) };
    // A relay is expected between two hosts behind NAT, so it is not a fault.
    return via !== undefined && (a.endpoint ?? b.endpoint) ? { ...path, fault: this.#ofHosts(a, b) } : path;
  }

  #ofHosts(a: Host, b: Host): Fault | undefined {
    return this.downOf(a.name) ?? this.downOf(b.name) ?? this.blockOf(a.name) ?? this.blockOf(b.name);
  }

  /** Why the host has no interface. */
  downOf(name: string): Fault | undefined {
    const report = this.reportOf(name);
    return report !== undefined && report.driver === undefined ? this.troubleOf(name) : undefined;
  }

  troubleOf(name: string): Fault | undefined {
    const problem = this.reportOf(name)?.trouble;
    if (problem === undefined) return undefined;
    return {
      text: `${name}: ${problem}`,
      hint: `for details, log in to ${name} and run: journalctl -u skep -n 50`,
    };
  }

  #ofSilence(a: Host, b: Host): Fault | undefined {
    const silent = [a.name, b.name].filter((name) => !this.#reports.has(name)).join(' and ');
    if (silent === '') return undefined;
    return { text: `no report from ${silent}`, hint: `check that the agent is running on ${silent}` };
  }

  #whyBlocked({ name, endpoint }: Host): Fault | undefined {
    const isAlone = this.#alone.has(name);
    const missing = this.hosts.filter((other) => this.bothSay(name, other.name, ({ direct }) => !direct));
    if (this.reportOf(name)?.driver === undefined) return undefined;
    if (endpoint === undefined) {
      if (!isAlone || !missing.some((other) => other.endpoint && !this.#alone.has(other.name)))
        return undefined;
      return {
        text: `${name} cannot reach any mesh endpoint, although other hosts can: its network blocks UDP`,
        hint: `allow outbound UDP from ${name} to ${someNames(missing.flatMap((other) => other.endpoint ?? []))}`,
      };
    }
    // Ignore reports from fully isolated hosts about an endpoint that others can reach.
    const askers = missing.filter(
      (other) => this.reportOf(other.name)?.driver && (isAlone || !this.#alone.has(other.name)),
    );
    if (askers.length === 0) return undefined;
    const port = splitPort(endpoint)?.port;
    return {
      text: `${name} is unreachable at ${endpoint} from ${someNames(askers.map((other) => other.name))}: UDP port ${port} is blocked, or the address is wrong`,
      hint: `open UDP port ${port} in the host and provider firewalls for ${name}, or fix mesh.endpoint in its configuration`,
    };
  }
}

function least(
  ends: readonly PeerReport[],
  field: 'roundTripMs' | 'handshakeAgeMs' | 'largestPacket',
): number | undefined {
  const known = ends.flatMap((end) => end[field] ?? []);
  return known.length === 0 ? undefined : Math.min(...known);
}

const noAnswer = (a: Host, b: Host): Fault => ({
  text: `${a.name} and ${b.name} cannot reach each other`,
  hint:
    (a.endpoint ?? b.endpoint)
      ? 'check that both hosts are up and that their firewalls allow UDP'
      : 'both hosts are behind NAT, so they need a third host with a reachable mesh endpoint to relay their traffic',
});

const tooNarrow = ({ largestPacket }: MeshPath): Fault => ({
  text: `the MTU is too small: packets of ${largestPacket} bytes get through but ${meshMtu} do not, so large transfers hang`,
  hint: `the network must carry UDP packets of ${meshMtu + overheadBytes} bytes, or its routers must allow fragments and ICMP`,
});
