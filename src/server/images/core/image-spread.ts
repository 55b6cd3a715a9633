/** Decides where an image that no registry has needs another copy, and what losing a host would cost until then. */

import type { PushCell } from '../../../api/images/image-copies.ts';
import type { Survives } from '../../../api/status/plan-shapes.ts';
import type { CellId } from '../../../model/ids.ts';
import { platformText } from '../../../model/image-content.ts';
import { withoutDigest } from '../../../model/image-name.ts';

export interface ImageSpread {
  readonly image: string;
  /** The hosts that have it. */
  readonly holders: readonly CellId[];
  /** The hosts that reported not having it. */
  readonly lacking: readonly CellId[];
  /** Those of `lacking` that have a copy from before a rebuild. */
  readonly outdated: readonly CellId[];
  readonly services: readonly string[];
  readonly instances: number;
  /** Why the last attempt to copy it failed. */
  readonly failure?: string | undefined;
}

type Zones = ReadonlyMap<CellId, string>;

const zonesOf = (hosts: readonly CellId[], zones: Zones) => new Set(hosts.map((host) => zones.get(host)));

export function isSpread({ holders, outdated }: ImageSpread, zones: Zones): boolean {
  return (
    outdated.length === 0 &&
    holders.length >= 2 &&
    zonesOf(holders, zones).size >= Math.min(2, new Set(zones.values()).size)
  );
}

/** The hosts that could take another copy, best first. */
export function copyTargets(
  { holders, lacking, outdated }: ImageSpread,
  hosts: readonly PushCell[],
): CellId[] {
  const having = hosts.filter(({ cellId }) => holders.includes(cellId));
  if (having[0] === undefined) return [];

  const platform = platformText(having[0]);
  const fit = hosts.filter(
    (host) => host.isWell && lacking.includes(host.cellId) && platformText(host) === platform,
  );
  const inNewZone = fit.filter(({ zone }) => having.every((host) => host.zone !== zone));
  const toRenew = fit.filter(({ cellId }) => outdated.includes(cellId));
  return [...new Set([...toRenew, ...inNewZone, ...(holders.length < 2 ? fit : [])])].map(
    ({ cellId }) => cellId,
  );
}

/**
 * Corrects the scheduler's result, which assumes that every host can get every image.
 * @param atRisk the images that are not spread, including those whose holders are unknown
 */
export function withImageRisks(survives: Survives, atRisk: readonly ImageSpread[], zones: Zones): Survives {
  let result = survives;
  for (const spread of atRisk) {
    const [host] = spread.holders;
    const image = withoutDigest(spread.image);
    const isOnOneHost = spread.holders.length === 1 && spread.lacking.length + 1 >= zones.size;

    if (host !== undefined && isOnOneHost)
      result = { ...result, cell: false, worstCells: withLoss(result.worstCells, host, spread) };
    else if (spread.outdated.length > 0)
      result = { ...result, unchecked: `${spread.outdated[0]} has an outdated copy of image ${image}` };
    else if (spread.holders.length < 2)
      result = { ...result, unchecked: `copies of image ${image} have not been checked` };

    const [zone, otherZone] = zonesOf(spread.holders, zones);
    if (zone !== undefined && otherZone === undefined && survives.zoneCount > 1)
      result = { ...result, zone: false, worstZones: withLoss(result.worstZones, zone, spread) };
  }
  return result;
}

const lossesMax = 10;
const namedServicesMax = 3;

function withLoss(losses: Survives['worstCells'], name: string, spread: ImageSpread): Survives['worstCells'] {
  if (losses.some((loss) => loss.name === name)) return losses;

  const image = withoutDigest(spread.image);
  const loss = {
    name,
    unplaced: spread.instances,
    reason: `no other host has image ${image}${spread.failure === undefined ? '' : `; ${spread.failure}`}`,
    stops: spread.services.slice(0, namedServicesMax),
    stopCount: spread.services.length,
  };
  return [...losses, loss].slice(0, lossesMax);
}
