/** A mesh as its hosts report it: h1 and h2 have endpoints, and h3 and h4 are behind NAT. */
import type { HeardReport, MeshReport, PeerReport } from '../../src/api/mesh/mesh-report.ts';
import type { CellId } from '../../src/model/ids.ts';
import { PathMap } from '../../src/server/mesh/core/paths.ts';

export interface MeshFixture {
  /** Keyed by `h1 h3` for both directions, or `h1>h3` for one. */
  readonly paths?: Readonly<Record<string, Partial<PeerReport>>>;
  readonly hosts?: Readonly<Record<string, Partial<MeshReport> & { readonly ageMs?: number }>>;
}

export const noAnswer = { answers: false, direct: false, roundTripMs: undefined, handshakeAgeMs: undefined };
export const through = (via: string) => ({
  via: via as CellId,
  direct: false,
  roundTripMs: 122,
  handshakeAgeMs: undefined,
});

const names = ['h1', 'h2', 'h3', 'h4'] as CellId[];

export const fixtureHosts = names.map((name, at) => ({
  name,
  address: `198.18.0.${at + 1}`,
  endpoint: at < 2 ? `203.0.113.${at + 1}:7403` : undefined,
}));

export function meshReports({ paths = {}, hosts = {} }: MeshFixture = {}): Map<string, HeardReport> {
  const peerOf = (from: CellId, peer: CellId): PeerReport => {
    const pair = [from, peer].sort().join(' ');
    const roundTripMs = pair === 'h1 h2' ? 0.4 : 61;
    const usual = {
      peer,
      answers: true,
      direct: true,
      roundTripMs,
      handshakeAgeMs: 40_000,
      largestPacket: 1280,
    };
    return {
      ...usual,
      ...(pair === 'h3 h4' && through('h1')),
      ...paths[pair],
      ...paths[`${from}>${peer}`],
    } as PeerReport;
  };
  const reports = names.map((name): [string, HeardReport] => {
    const { ageMs = 2_000, ...more } = hosts[name] ?? {};
    const peers = names.filter((peer) => peer !== name).map((peer) => peerOf(name, peer));
    return [name, { ageMs, report: { driver: 'kernel', local: [], peers, ...more } }];
  });
  return new Map(reports);
}

export const pathMap = (fixture?: MeshFixture): PathMap => new PathMap(fixtureHosts, meshReports(fixture));
