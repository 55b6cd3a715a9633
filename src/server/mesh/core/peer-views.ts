/** Condenses all hosts' reports into the data that one host needs to choose its paths. */
import type { PeerView } from '../../../api/mesh/mesh-list.ts';
import { type HeardReport, type PeerReport, reportFreshMs } from '../../../api/mesh/mesh-report.ts';
import { splitPort } from '../../../model/address.ts';
import type { MeshHost } from '../../../model/mesh.ts';

/** Precomputes the parts shared by all requesting hosts. */
export function peerViewsOf(
  hosts: readonly MeshHost[],
  reports: ReadonlyMap<string, HeardReport>,
): (asker: string) => PeerView[] {
  const paths = new Map(
    [...reports].map(([name, { report }]) => [
      name,
      new Map<string, PeerReport>(report.peers.map((one) => [one.peer, one])),
    ]),
  );
  const isFresh = (name: string): boolean => (reports.get(name)?.ageMs ?? Infinity) < reportFreshMs;
  const said = (from: string, about: string) => (isFresh(from) ? paths.get(from)?.get(about) : undefined);
  const open = hosts.filter(({ endpoint }) => endpoint !== undefined).map(({ name }) => name);
  const common = hosts.map(({ name }) => ({
    name,
    isFresh: isFresh(name),
    misses: open.filter((one) => said(name, one)?.direct === false || said(one, name)?.direct === false),
    seenAt: open.map((one) => said(one, name)).find((path) => path?.direct)?.endpoint,
  }));
  const outerOf = (seenAt: string | undefined) => splitPort(seenAt ?? '')?.host;
  return (asker) => {
    const own = outerOf(common.find(({ name }) => name === asker)?.seenAt);
    return common
      .filter(({ name }) => name !== asker)
      .map((sight) => {
        const toAsker = paths.get(sight.name)?.get(asker);
        const isNeighbour = own !== undefined && own === outerOf(sight.seenAt);
        const local = isNeighbour ? (reports.get(sight.name)?.report.local ?? []) : [];
        return { ...sight, reachesYou: toAsker?.direct === true, via: toAsker?.via, local };
      });
  };
}
