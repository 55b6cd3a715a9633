/**
 * The placement filters, shared by the auction and its explanations. Each tests a cell, and describes any unmet
 * requirement and its fix.
 */

import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { PlacementRules } from '../../../model/placement.ts';
import { listed } from '../../../model/refusal-cause.ts';
import { lackedBy, lrpNeeds, needsText, type RootNeed, withoutText } from '../../../model/rootless.ts';
import { storageFilters } from '../volumes/storage-filters.ts';
import { constraints } from './constraint-filter.ts';
import type { Filter, Seat } from './filter.ts';
import { freeDevices, needFilters } from './need-filters.ts';

const missingFrom = (wanted: readonly string[], there: readonly string[]): string[] =>
  wanted.filter((word) => !there.includes(word));

const platform: Filter = {
  name: 'rootfs',
  applies: ({ rules }) => rules.os !== undefined || rules.arch !== undefined,
  passes: ({ cell }, { rules }) =>
    (rules.os === undefined || rules.os === cell.os) &&
    (rules.arch === undefined || rules.arch === cell.arch),
  cause: ({ rules }) => ({ code: 'platform', wanted: platformOf(rules) }),
  lack: ({ cell }, { rules }) => ({
    lacks: `${platformOf(rules).join(', ')} (it has os ${cell.os}, arch ${cell.arch})`,
    change: `add a host with ${platformOf(rules).join(', ')}`,
  }),
};

function platformOf({ os, arch }: PlacementRules): string[] {
  return [os === undefined ? [] : `os ${os}`, arch === undefined ? [] : `arch ${arch}`].flat();
}

const volumeDrivers: Filter = {
  name: 'volume drivers',
  applies: ({ rules }) => rules.volumeDrivers.length > 0,
  passes: ({ cell }, { rules }) => missingFrom(rules.volumeDrivers, cell.volumeDrivers).length === 0,
  cause: ({ rules }) => ({ code: 'volume-drivers', wanted: rules.volumeDrivers }),
  lack({ cell }, { rules }) {
    const missing = listed(missingFrom(rules.volumeDrivers, cell.volumeDrivers));
    return {
      lacks: `volume driver ${missing}`,
      change: `install volume driver ${missing} on ${cell.cellId}`,
    };
  },
};

/** As in Diego, a workload must request all of the cell's required tags, and none that the cell lacks. */
const placementTags: Filter = {
  name: 'placement tags',
  applies: () => true,
  passes({ cell }, { rules: { tags } }) {
    if (tags.length === 0) return cell.requiredTags.length === 0;
    return missingTags(cell, tags).length === 0 && missingFrom(cell.requiredTags, tags).length === 0;
  },
  cause: ({ rules }) => ({ code: 'tags', wanted: rules.tags }),
  lack({ cell }, { rules: { tags } }) {
    const missing = missingTags(cell, tags);
    const unasked = missingFrom(cell.requiredTags, tags);
    const name = cell.cellId;
    if (missing.length === 0) {
      const words = listed(unasked);
      return {
        lacks: `support for workloads without tag ${words}`,
        change: `add tag ${words} to the workload`,
      };
    }

    return {
      lacks: `tag ${listed(missing)}`,
      change: `add tag ${listed(missing)} to a host, such as ${name}`,
    };
  },
};

const missingTags = (cell: AuctionCell, tags: readonly string[]): string[] =>
  tags.filter((tag) => !cell.requiredTags.includes(tag) && !cell.optionalTags.includes(tag));

const ociRuntime: Filter = {
  name: 'runtime',
  applies: ({ rules }) => rules.runtime !== undefined,
  passes: ({ cell }, { rules }) => rules.runtime === undefined || cell.runtimes.includes(rules.runtime),
  cause: ({ rules: { runtime } }) => ({ code: 'runtime', wanted: runtime === undefined ? [] : [runtime] }),
  lack: ({ cell }, { rules }) => ({
    lacks: `OCI runtime "${rules.runtime}"`,
    change: `install OCI runtime "${rules.runtime}" on ${cell.cellId}`,
  }),
};

const needingRoot = ({ cell: { rootless } }: Seat, work: Work): RootNeed[] =>
  rootless === undefined ? [] : lackedBy(rootless, work.kind === 'lrp' ? lrpNeeds : (work.rootNeeds ?? []));

const root: Omit<Filter, 'applies'> = {
  name: 'root',
  // Ranks other cells as closer matches, unless the workload's constraints select this one.
  effort: (_seat, { rules }) => (rules.constraints === undefined ? 50 : 0.5),
  passes: (seat, work) => seat.cell.rootless === undefined || needingRoot(seat, work).length === 0,
  cause: () => ({ code: 'rootless' }),
  lack: (seat, work) => ({
    lacks: `root privileges, required for ${needsText(needingRoot(seat, work))}`,
    change: `add a host whose agent runs as root, or ${withoutText(needingRoot(seat, work))}`,
  }),
};

/** Filters that depend only on the cell and the workload's class. Their results are cached for the whole auction. */
export const fixedFilters: readonly Filter[] = [
  platform,
  volumeDrivers,
  placementTags,
  // A refusal names the last filter that a cell reached. Root is the reason only where tags or constraints chose the cell.
  { ...root, applies: ({ rules }) => rules.constraints === undefined },
  ociRuntime,
  constraints,
  { ...root, applies: ({ rules }) => rules.constraints !== undefined },
];

export const homeOf = (work: Work): CellId | undefined => (work.kind === 'lrp' ? work.home : undefined);

/** Returns why the workload is pinned to its home. */
function homeCode(work: Work): 'own-cell' | 'home' | 'target' {
  if (work.kind === 'lrp' && work.isOnEveryCell === true) return 'own-cell';
  return work.rules.sticky ? 'home' : 'target';
}

const home: Filter = {
  name: 'home',
  // The effort is high because no change to another cell would help.
  effort: () => 100,
  applies: (work) => homeOf(work) !== undefined,
  passes: ({ cell }, work) => homeOf(work) === cell.cellId,
  cause: (work, detail) => ({ code: homeCode(work), cellId: homeOf(work), said: detail }),
  lack: (_seat, work) => ({
    lacks: {
      'own-cell': `this instance, which is assigned to ${homeOf(work)}`,
      home: `its data, which is on ${homeOf(work)}`,
      target: `the capacity reserved for its move, which is on ${homeOf(work)}`,
    }[homeCode(work)],
    change: `bring host ${homeOf(work)} back`,
  }),
};

const sameCellAs: Filter = {
  name: 'same cell as',
  applies: ({ rules }) => rules.sameCellAs !== undefined,
  passes: (seat, { rules }) => rules.sameCellAs === undefined || seat.instancesOf(rules.sameCellAs) > 0,
  cause: ({ rules: { sameCellAs: other } }) => ({
    code: 'same-cell-as',
    wanted: other === undefined ? [] : [other],
  }),
  lack: ({ cell }, { rules }) => ({
    lacks: `an instance of "${rules.sameCellAs}"`,
    change: `run "${rules.sameCellAs}" on a host such as ${cell.cellId}`,
  }),
};

const neighboursOf = (seat: Seat, { rules }: Work): ProcessGuid[] =>
  rules.notWith.filter((guid) => seat.instancesOf(guid) > 0);

const notWith: Filter = {
  name: 'not with',
  applies: ({ rules }) => rules.notWith.length > 0,
  passes: (seat, { rules }) => rules.notWith.every((guid) => seat.instancesOf(guid) === 0),
  cause: ({ rules }) => ({ code: 'not-with', wanted: rules.notWith }),
  lack: (seat, work) => ({
    lacks: `the required separation from ${listed(neighboursOf(seat, work))}`,
    change: `add a host, or move ${listed(neighboursOf(seat, work))} off ${seat.cell.cellId}`,
  }),
};

/** `notWith` works both ways: an LRP must not join an instance that avoids it. */
export const repelled: Filter = {
  name: 'not with',
  applies: ({ kind }) => kind === 'lrp',
  passes: (seat, work) => work.kind === 'task' || !seat.repels(work.guid),
  cause: () => ({ code: 'repelled' }),
  lack: (seat, { guid }) => ({
    lacks: `separation from services that must not run with "${guid}"`,
    change: `add a host, or move the services that must not run with "${guid}" off ${seat.cell.cellId}`,
  }),
};

const maxPerCell: Filter = {
  name: 'max per cell',
  applies: ({ kind, rules }) => kind === 'lrp' && rules.maxPerCell !== undefined,
  passes: (seat, { guid, rules }) =>
    seat.instancesOf(guid as ProcessGuid) < (rules.maxPerCell ?? Number.POSITIVE_INFINITY),
  cause: ({ guid, rules }) => ({ code: 'max-per-cell', wanted: [guid], count: rules.maxPerCell }),
  lack: (_seat, { guid, rules }) => ({
    lacks: `a free slot for "${guid}" (limit: ${rules.maxPerCell} per host)`,
    change: `add a host, or raise the instance limit of ${rules.maxPerCell} per host`,
  }),
};

const takenPorts = (seat: Seat, work: Work): number[] =>
  work.kind === 'lrp' ? work.fixedPorts.filter((port) => seat.isPortTaken(port)) : [];

const hostPorts: Filter = {
  name: 'host ports',
  applies: (work) => work.kind === 'lrp' && work.fixedPorts.length > 0,
  passes: (seat, work) => work.kind === 'task' || !work.fixedPorts.some((port) => seat.isPortTaken(port)),
  cause: (work) => ({ code: 'host-ports', wanted: work.kind === 'lrp' ? work.fixedPorts.map(String) : [] }),
  lack: (seat, work) => ({
    lacks: `free host port ${takenPorts(seat, work).join(', ')}`,
    change: `add a host, or free host port ${takenPorts(seat, work).join(', ')} on ${seat.cell.cellId}`,
  }),
};

/** Filters that depend on more than the rules, such as earlier placements. They run for every workload. */
export const liveFilters: readonly Filter[] = [
  ...needFilters,
  ...storageFilters,
  home,
  sameCellAs,
  notWith,
  maxPerCell,
  hostPorts,
  freeDevices,
];

const none: readonly Filter[] = [];

/** @param anyRepels whether any instance on any cell has a `notWith` rule */
export function liveFiltersOf(work: Work, anyRepels: boolean): readonly Filter[] {
  const { sameCellAs, notWith, maxPerCell } = work.rules;
  const isPlain =
    work.needs === undefined &&
    work.storage === undefined &&
    sameCellAs === undefined &&
    notWith.length === 0 &&
    (work.kind === 'task' ||
      (maxPerCell === undefined && work.fixedPorts.length === 0 && work.home === undefined));
  const own = isPlain ? none : liveFilters.filter((filter) => filter.applies(work));
  return anyRepels && repelled.applies(work) ? [...own, repelled] : own;
}
