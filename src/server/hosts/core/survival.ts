/** Assesses whether quorum, each LRP and the routes survive while one host is down. */
import type { Obstacle, RebootPlan } from '../../../api/hosts/upkeep-routes.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import { majorityOf, type Voter } from '../../../model/quorum.ts';

/** An LRP with ready instances on the host that cannot be placed elsewhere. */
export interface UnmovableLrp {
  readonly guid: string;
  readonly here: number;
  /** Number of instances that are, or will be, ready on other hosts. */
  readonly elsewhere: number;
  /** The LRP's volumes that live on this host. */
  readonly volumes: readonly string[];
  /** Why the instances cannot move. */
  readonly why: string;
}

export interface EdgeFacts {
  /** The host serves routes. */
  readonly isEdge: boolean;
  /** How many other edge hosts are present. */
  readonly others: number;
  /** The host's floating IPs, and whether another host is ready to take over each. */
  readonly held: readonly { readonly address: string; readonly hasHeir: boolean }[];
  readonly hasPublicAddress: boolean;
}

export interface HostFacts {
  readonly host: string;
  readonly voters: readonly Voter[];
  readonly stayers: readonly UnmovableLrp[];
  readonly edge: EdgeFacts;
}

export function survivalOf({
  host,
  voters,
  stayers,
  edge,
}: HostFacts): Pick<RebootPlan, 'risks' | 'pauses' | 'notes'> {
  const { thinner = [], paused = [], down = [] } = Object.groupBy(stayers, fateOf);
  return {
    risks: [...majorityRisks(host, voters), ...down.map(downRisk), ...edgeRisks(host, edge)],
    pauses: paused.map(({ guid, volumes }) => ({ guid, volumes: [...volumes] })),
    notes: [
      ...thinner.map(
        ({ guid, here, elsewhere }) =>
          `${guid} will temporarily run with ${elsewhere} of ${plural(here + elsewhere, 'instance')}`,
      ),
      ...(edge.isEdge && edge.others > 0 && !edge.hasPublicAddress
        ? ['the host serves routes, so clients that use its address cannot connect while it is down']
        : []),
    ],
  };
}

const fateOf = ({ elsewhere, volumes }: UnmovableLrp) =>
  elsewhere > 0 ? 'thinner' : volumes.length > 0 ? 'paused' : 'down';

const downRisk = ({ guid, why }: UnmovableLrp): Obstacle => ({
  text: `${guid} would be down because it cannot be scheduled elsewhere (${why})`,
  hint: 'free up capacity on another host',
});

function majorityRisks(host: string, voters: readonly Voter[]): Obstacle[] {
  if (!voters.some(({ server }) => server === host)) return [];
  const others = voters.filter(({ server }) => server !== host);
  const silent = others.filter(({ isReachable }) => !isReachable).map(({ server }) => server);
  if (others.length - silent.length >= majorityOf(voters.length)) return [];
  const effect = 'so the cluster could not apply changes or replace instances until the host is back online';
  if (voters.length > 2) {
    const text = `quorum would be lost without this host and ${someOf(silent, 3)}, ${effect}`;
    return [{ text, hint: 'bring the unresponsive servers back online first. To list them: skep server ls' }];
  }
  const text = `it is ${others.length === 0 ? 'the only server' : 'one of only two servers'}, ${effect}`;
  return [{ text, hint: 'use three servers to keep quorum during a reboot' }];
}

export function edgeRisks(host: string, { isEdge, others, held }: EdgeFacts): Obstacle[] {
  if (isEdge && others === 0) {
    const text = 'no other edge host is up, so all routes would be down';
    return [{ text, hint: `add another edge host: skep route edge ${host} OTHER` }];
  }
  return held
    .filter(({ hasHeir }) => !hasHeir)
    .map(({ address }) => ({
      text: `no other host is ready to take over floating IP ${address}`,
      hint: 'for details: skep address ls',
    }));
}
