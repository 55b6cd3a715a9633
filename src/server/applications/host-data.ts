/**
 * A bind mount is a different directory on each cell, but a Compose file assumes there is only one. So services that
 * share such data are pinned to one cell. The constraint is part of the revision, so it survives `skep down` and `skep
 * stop`. host-paths.ts warns when pinning is not possible.
 */

import type { Plan } from '../../api/status/plan-shapes.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { isWithin, systemPath } from '../../model/host-mounts.ts';
import { allMounts } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { listed } from '../../wording/applications/application-text.ts';
import { hostNamedBy, isRuledOut, possibleCells } from '../mounts/data-places.ts';
import { ownLrp } from '../records/applications.ts';
import { type Comparing, type ServiceChange, startsAnew } from './compare-services.ts';

type Service = Revision['services'][number];
/** The cell of each LRP. */
type Pins = ReadonlyMap<string, string>;

/** The bind mounts that may tie an LRP to a cell. */
const hostMountsOf = (lrp: DesiredLrpSpec) =>
  allMounts(lrp).flatMap((one) =>
    one.kind === 'host' && !lrp.everyCell && !systemPath.test(one.source) ? one : [],
  );

/** The host directories in which a sticky LRP writes its data. */
const writtenPaths = (lrp: DesiredLrpSpec): string[] =>
  hostMountsOf(lrp).flatMap(({ source, readOnly }) => (lrp.placement.sticky && !readOnly ? source : []));

const mountsDataOf = (reader: Service, writer: Service): boolean =>
  writtenPaths(writer.lrp).some((data) =>
    hostMountsOf(reader.lrp).some(({ source }) => isWithin(source, data) || isWithin(data, source)),
  );

/** Groups the services that share data on the host, directly or through others. */
function groupBySharedData(services: readonly Service[]): Service[][] {
  let groups: Service[][] = [];
  for (const writer of services.filter(({ lrp }) => writtenPaths(lrp).length > 0)) {
    const own = services.filter((one) => mountsDataOf(one, writer));
    const joined = groups.filter((group) => group.some((one) => own.includes(one)));
    groups = [...groups.filter((group) => !joined.includes(group)), [...new Set([...joined.flat(), ...own])]];
  }
  return groups;
}

const pinText = (cellId: string): string => `node.id == ${cellId}`;

/** Skep adds its pin after the service's own constraints. */
const pinOf = (lrp: DesiredLrpSpec | undefined): string | undefined =>
  /^node\.id == (\S+)$/.exec(lrp?.placement.constraints?.at(-1) ?? '')?.[1];

/** Lets the next deployment pin the service again, to the cell that has its files by then. */
export function withoutPin(lrp: DesiredLrpSpec): DesiredLrpSpec {
  if (pinOf(lrp) === undefined || writtenPaths(lrp).length === 0) return lrp;
  const own = lrp.placement.constraints?.slice(0, -1);
  return { ...lrp, placement: { ...lrp.placement, constraints: own?.length ? own : undefined } };
}

/** Whether Skep may choose the cell: the service neither names one nor asks to be spread over several. */
const isFree = ({ lrp }: Service): boolean =>
  (hostNamedBy(lrp) ?? lrp.placement.sameCellAs ?? lrp.placement.spreadBy) === undefined;

const withPins = (target: Revision, pins: Pins): Revision => ({
  ...target,
  services: target.services.map((service) => {
    const { lrp } = service;
    const cellId = pins.get(lrp.guid);
    if (cellId === undefined) return service;
    const constraints = [...(lrp.placement.constraints ?? []), pinText(cellId)];
    return { ...service, lrp: { ...lrp, placement: { ...lrp.placement, constraints } } };
  }),
});

/**
 * The current pins, or those from before `skep down`. Ignores forgotten cells, which have no data to return to, and cells
 * that the service's new constraints rule out.
 */
function earlierPins({ state, current, target, kept }: Comparing, members: readonly Service[]): Pins {
  return new Map(
    members.flatMap(({ lrp: wanted }) => {
      const { guid } = wanted;
      const ran = current?.services.find(({ lrp }) => lrp.guid === guid)?.lrp;
      const cellId = kept.lrps.has(guid) ? undefined : pinOf(ownLrp(state, target.name, guid) ?? ran);
      const isUsable = cellId !== undefined && isKnown(state, cellId) && !isRuledOut(state, wanted, cellId);
      return isUsable ? [[guid, cellId] as const] : [];
    }),
  );
}

const isKnown = ({ cells, roster }: ClusterState, cellId: string): boolean =>
  [...cells.keys(), ...Object.keys(roster?.value.cells ?? {})].some((one) => one === cellId);

/** The cells on which the service's instances run or last ran. */
function homesOf(state: ClusterState, { lrp }: Service): string[] {
  const records = [...(state.actual.get(lrp.guid)?.values() ?? [])].map(
    ({ ordinary, suspect }) => (ordinary ?? suspect)?.value,
  );
  return [...new Set(records.flatMap((record) => record?.home ?? record?.cellId ?? []))];
}

/** The cells on which at least one service of the group could run. */
const cellsFor = (state: ClusterState, group: readonly Service[]): string[] =>
  [...new Set(group.flatMap(({ lrp }) => possibleCells(state, lrp)))].sort();

interface Steps<Compared> {
  compare(target: Revision): Promise<Compared>;
  /** Simulates the instances' placement. */
  play(services: readonly ServiceChange[]): Promise<Pick<Plan, 'moves' | 'unplaced'> | undefined>;
  /** Returns the cells on which one of the paths has files. `isSure` is false if a cell did not respond. */
  findFiles(paths: string[], cells: readonly string[]): Promise<FoundFiles>;
}

export interface FoundFiles {
  readonly cells: readonly string[];
  readonly isSure: boolean;
}

interface WithChanges {
  readonly services: readonly ServiceChange[];
}

/** A comparison, and the pins with which it was made. */
interface Pinned<Compared> {
  readonly pins: Pins;
  readonly compared: Compared;
}

/** Services that share data. */
interface Group {
  readonly members: readonly Service[];
  /** The members that still need a pin. */
  readonly unpinned: readonly Service[];
  /** The cells that have their data. */
  readonly dataCells: readonly string[];
}

/** Trying a cell takes one simulated auction. */
const triedCellsMax = 3;

/**
 * Compares the services with the running LRPs, and pins those that share host data to one cell. Only pins services that
 * get new instances anyway, so pinning never causes a replacement.
 */
export async function compareOnOneCell<Compared extends WithChanges>(
  comparing: Comparing,
  steps: Steps<Compared>,
): Promise<Compared & { readonly hostWarnings: string[] }> {
  const { state, target } = comparing;
  const groups = groupBySharedData(target.services);
  const pins = earlierPins(comparing, groups.flat().filter(isFree));
  let plan: Pinned<Compared> = { pins, compared: await steps.compare(withPins(target, pins)) };

  const hostWarnings: string[] = [];
  for (const members of groups) {
    const unpinned = members.filter((one) => needsPin(plan, one) && canStayOnOneCell(state, one));
    if (unpinned.length === 0) continue;

    const found = await findData(state, steps, plan.pins, members);
    const group = { members, unpinned, dataCells: found.cells };
    plan = await pinGroup(comparing, steps, plan, group);
    if (!found.isSure || found.cells.length > 1)
      hostWarnings.push(...choiceWarnings(state, plan.pins, group));
  }
  return { ...plan.compared, hostWarnings };
}

/** A new service's directories may have files already, for example after a restore or `skep down --forget`. */
async function findData(
  state: ClusterState,
  { findFiles }: Pick<Steps<unknown>, 'findFiles'>,
  pins: Pins,
  members: readonly Service[],
): Promise<FoundFiles> {
  const known = members.flatMap((one) => dataCellOf(state, pins, one) ?? []).slice(0, 1);
  const cells = cellsFor(state, members);
  if (known.length > 0 || cells.length < 2) return { cells: known, isSure: true };
  return await findFiles(pathsOf(members), cells);
}

const pathsOf = (group: readonly Service[]): string[] => [
  ...new Set(group.flatMap(({ lrp }) => writtenPaths(lrp))),
];

const needsPin = ({ pins, compared }: Pinned<WithChanges>, service: Service): boolean =>
  compared.services.some((change) => change.guid === service.lrp.guid && startsAnew(change)) &&
  isFree(service) &&
  !pins.has(service.lrp.guid);

/** False if its instances already write on several cells, or its constraints move it away. */
function canStayOnOneCell(state: ClusterState, service: Service): boolean {
  const [home, second] = service.lrp.placement.sticky ? homesOf(state, service) : [];
  return second === undefined && (home === undefined || !isRuledOut(state, service.lrp, home));
}

/** The cell that holds a service's data. A read-only service has no data of its own, so it follows the writers. */
function dataCellOf(state: ClusterState, pins: Pins, service: Service): string | undefined {
  const { lrp } = service;
  return lrp.placement.sticky ? (pins.get(lrp.guid) ?? pinOf(lrp) ?? homesOf(state, service)[0]) : undefined;
}

/** Pins a group to the cell that has its data, or to one that the auction would choose for a member. */
async function pinGroup<Compared extends WithChanges>(
  { state, target }: Comparing,
  steps: Steps<Compared>,
  plan: Pinned<Compared>,
  { members, unpinned, dataCells }: Group,
): Promise<Pinned<Compared>> {
  const withoutPins = await steps.play(plan.compared.services);
  const moves = withoutPins?.moves.filter(({ guid }) => members.some(({ lrp }) => lrp.guid === guid)) ?? [];
  const auctioned = moves
    .map(({ to }) => to)
    .filter((to) => dataCells.length === 0 || dataCells.includes(to));

  for (const cellId of [...new Set([...auctioned, ...dataCells])].slice(0, triedCellsMax)) {
    const added = unpinned.map((one) => [one.lrp.guid, dataCellOf(state, plan.pins, one) ?? cellId] as const);
    const pins = new Map([...plan.pins, ...added]);
    const compared = await steps.compare(withPins(target, pins));
    const played = await steps.play(compared.services);
    if (played?.unplaced.length === withoutPins?.unplaced.length) return { pins, compared };
  }

  // A group that does not fit on one cell must still start.
  return plan;
}

/** Warns when Skep has chosen one of several cells for a group, because the data may be on another. */
function choiceWarnings(state: ClusterState, pins: Pins, { members, unpinned }: Group): string[] {
  const [first] = unpinned;
  const chosen = first && pins.get(first.lrp.guid);
  const cells = cellsFor(state, members);
  return chosen !== undefined && cells.length > 1 ? [choiceText(members, chosen, cells)] : [];
}

function choiceText(group: readonly Service[], cellId: string, cells: readonly string[]): string {
  const names = listed(group.map(({ name }) => name));
  const paths = listed(pathsOf(group));
  return `Skep chose host ${cellId} (out of ${listed(cells)}) for ${names}, and will keep using it because the data in ${paths} is local to that host. If your data is on another host, add a placement constraint: x-skep: {lrp: {placement: {constraints: [${pinText('HOST')}]}}}`;
}
