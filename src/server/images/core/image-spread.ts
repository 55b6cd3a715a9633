/** Decides where an image that no registry has needs another copy, and what losing a host would cost until then. */

import type { PushCell } from '../../../api/images/image-copies.ts';
import type { Survives } from '../../../api/status/plan-shapes.ts';
import type { CellId } from '../../../model/ids.ts';
import { platformText } from '../../../model/image-content.ts';
import { isExact, withoutDigest } from '../../../model/image-name.ts';

export interface ImageSpread {
  readonly image: string;
  /** The hosts that have it. */
  readonly holders: readonly CellId[];
  /** The hosts that reported not having it. */
  readonly lacking: readonly CellId[];
  readonly services: readonly string[];
  readonly instances: number;
  /** Why the last attempt to copy it failed. */
  readonly failure?: string | undefined;
}

type Zones = ReadonlyMap<CellId, string>;

const zonesOf = (hosts: readonly CellId[], zones: Zones) => new Set(hosts.map((host) => zones.get(host)));

/** Hosts fetch an image from each other only by its ID, so one that is known only by a tag must be on all of them. */
export function isSpread({ image, holders }: Pick<ImageSpread, 'image' | 'holders'>, zones: Zones): boolean {
  if (!isExact(image)) return holders.length >= zones.size;
  return holders.length >= 2 && zonesOf(holders, zones).size >= Math.min(2, new Set(zones.values()).size);
}

/** The hosts that could take another copy, best first. A tag is never copied, since a rebuild would leave it outdated. */
export function copyTargets({ image, holders, lacking }: ImageSpread, hosts: readonly PushCell[]): CellId[] {
  const having = hosts.filter(({ cellId }) => holders.includes(cellId));
  if (!isExact(image) || having[0] === undefined) return [];

  const platform = platformText(having[0]);
  const fit = hosts.filter(
    (host) => host.isWell && lacking.includes(host.cellId) && platformText(host) === platform,
  );
  const inNewZone = fit.filter(({ zone }) => having.every((host) => host.zone !== zone));
  return [...new Set([...inNewZone, ...(holders.length < 2 ? fit : [])])].map(({ cellId }) => cellId);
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
    else if (!isExact(spread.image) && spread.lacking.length > 0 && host !== undefined)
      result = { ...result, unchecked: `${spread.lacking[0]} cannot get image ${image}; ${pushHint(image)}` };
    else if (spread.holders.length < 2)
      result = { ...result, unchecked: `copies of image ${image} have not been checked` };

    const [zone, otherZone] = zonesOf(spread.holders, zones);
    if (zone !== undefined && otherZone === undefined && survives.zoneCount > 1)
      result = { ...result, zone: false, worstZones: withLoss(result.worstZones, zone, spread) };
  }
  return result;
}

const pushHint = (image: string): string => `to distribute it: skep image push ${image}`;

const lossesMax = 10;
const namedServicesMax = 3;

function withLoss(losses: Survives['worstCells'], name: string, spread: ImageSpread): Survives['worstCells'] {
  if (losses.some((loss) => loss.name === name)) return losses;

  const image = withoutDigest(spread.image);
  const next = isExact(spread.image) ? spread.failure : pushHint(image);
  const loss = {
    name,
    unplaced: spread.instances,
    reason: `no other host has image ${image}${next === undefined ? '' : `; ${next}`}`,
    stops: spread.services.slice(0, namedServicesMax),
    stopCount: spread.services.length,
  };
  return [...losses, loss].slice(0, lossesMax);
}
