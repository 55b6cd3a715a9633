/**
 * A path of the host is another directory on each cell, but a Compose file means one. So the services that share such
 * data get a constraint for one cell. It is part of the revision, and so outlives `skep down` and `skep stop`.
 * host-paths.ts warns where that is not possible.
 */

import { listed } from '../../api/applications/application-text.ts';
import type { Plan } from '../../api/status/plan-shapes.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { hostMountRefusal, isWithin, systemPath } from '../../model/host-mounts.ts';
import { allMounts } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Comparing, ServiceChange } from './compare-services.ts';
import { ownLrp } from './records.ts';

type Service = Revision['services'][number];
/** The cell of each LRP. */
type Pins = ReadonlyMap<string, string>;

const pathsOf = (lrp: DesiredLrpSpec) =>
  allMounts(lrp).flatMap((one) =>
    one.kind === 'host' && !lrp.everyCell && !systemPath.test(one.source) ? one : [],
  );

const dataOf = (lrp: DesiredLrpSpec): string[] =>
  pathsOf(lrp).flatMap(({ source, readOnly }) => (lrp.placement.sticky && !readOnly ? source : []));

const sees = (reader: Service, writer: Service): boolean =>
  dataOf(writer.lrp).some((data) =>
    pathsOf(reader.lrp).some(({ source }) => isWithin(source, data) || isWithin(data, source)),
  );

/** The services that are joined by data. */
function groupsOf(services: readonly Service[]): Service[][] {
  let groups: Service[][] = [];
  for (const writer of services.filter(({ lrp }) => dataOf(lrp).length > 0)) {
    const own = services.filter((one) => sees(one, writer));
    const joined = groups.filter((group) => group.some((one) => own.includes(one)));
    groups = [...groups.filter((group) => !joined.includes(group)), [...new Set([...joined.flat(), ...own])]];
  }
  return groups;
}

const pinText = (cellId: string): string => `node.id == ${cellId}`;

function pinOf(lrp: DesiredLrpSpec | undefined): string | undefined {
  const [only = '', second] = lrp?.placement.constraints ?? [];
  return second === undefined ? /^node\.id == (\S+)$/.exec(only)?.[1] : undefined;
}

/** The file says nothing about where its one instance runs. */
const isFree = ({ lrp: { placement, instances, autoscale } }: Service): boolean =>
  (placement.constraints ?? placement.sameCellAs ?? autoscale) === undefined && instances <= 1;

const withPins = (target: Revision, pins: Pins): Revision => ({
  ...target,
  services: target.services.map((service) => {
    const { lrp } = service;
    const cellId = pins.get(lrp.guid);
    if (cellId === undefined) return service;
    return { ...service, lrp: { ...lrp, placement: { ...lrp.placement, constraints: [pinText(cellId)] } } };
  }),
});

/** Those of what runs, or ran before `skep down`. A cell that was forgotten has no data to go back to. */
function earlierPins({ state, current, target, kept }: Comparing, members: readonly Service[]): Pins {
  return new Map(
    members.flatMap(({ lrp: { guid } }) => {
      const ran = current?.services.find(({ lrp }) => lrp.guid === guid)?.lrp;
      const cellId = kept.lrps.has(guid) ? undefined : pinOf(ownLrp(state, target.name, guid) ?? ran);
      return cellId !== undefined && isKnown(state, cellId) ? [[guid, cellId] as const] : [];
    }),
  );
}

const isKnown = ({ cells, roster }: ClusterState, cellId: string): boolean =>
  [...cells.keys(), ...Object.keys(roster?.value.cells ?? {})].some((one) => one === cellId);

function homeOf(state: ClusterState, { lrp }: Service): string | undefined {
  const { ordinary, suspect } = state.actual.get(lrp.guid)?.get(0) ?? {};
  const record = (ordinary ?? suspect)?.value;
  return record?.home ?? record?.cellId;
}

const cellsFor = (state: ClusterState, group: readonly Service[]): string[] =>
  [...state.cells]
    .filter(([, { value }]) =>
      group.some(({ lrp }) => pathsOf(lrp).every((one) => !hostMountRefusal(one, value.hostMounts))),
    )
    .map(([cellId]) => cellId)
    .sort();

interface Steps<Compared> {
  compare(target: Revision): Promise<Compared>;
  /** Where the instances would go. */
  play(services: readonly ServiceChange[]): Promise<Pick<Plan, 'moves' | 'unplaced'> | undefined>;
}

/** Only a service whose instances start anew gets a constraint, so none is replaced for that alone. */
export async function compareOnOneCell<Compared extends { readonly services: readonly ServiceChange[] }>(
  comparing: Comparing,
  steps: Steps<Compared>,
): Promise<Compared & { readonly hostWarnings: string[] }> {
  const { state, target } = comparing;
  const groups = groupsOf(target.services);
  let pins = earlierPins(comparing, groups.flat().filter(isFree));
  let compared = await steps.compare(withPins(target, pins));
  const hostWarnings: string[] = [];
  for (const group of groups) {
    const starting = group.filter(({ lrp }) =>
      compared.services.some((one) => one.guid === lrp.guid && (one.action === 'create' || one.update)),
    );
    if (starting.length === 0) continue;
    const placeOf = (one: Service) => pins.get(one.lrp.guid) ?? pinOf(one.lrp) ?? homeOf(state, one);
    // A reader has no data where it runs, so it follows the writers.
    const dataPlaceOf = (one: Service) => (one.lrp.placement.sticky ? placeOf(one) : undefined);
    const known = group.map(dataPlaceOf).find((cellId) => cellId !== undefined);
    const open = starting.filter((one) => isFree(one) && !pins.has(one.lrp.guid));
    const played = open.length === 0 ? undefined : await steps.play(compared.services);
    const chosen = played?.moves.filter(({ guid }) => group.some(({ lrp }) => lrp.guid === guid)) ?? [];
    const candidates = known === undefined ? [...new Set(chosen.map(({ to }) => to))].slice(0, 3) : [known];
    for (const cellId of open.length === 0 ? [] : candidates) {
      const more = new Map([
        ...pins,
        ...open.map((one) => [one.lrp.guid, dataPlaceOf(one) ?? cellId] as const),
      ]);
      const next = await steps.compare(withPins(target, more));
      // What does not fit on one cell must start all the same.
      if ((await steps.play(next.services))?.unplaced.length !== played?.unplaced.length) continue;
      [pins, compared] = [more, next];
      break;
    }
    const chosenCell = known === undefined ? pins.get(open[0]?.lrp.guid ?? '') : undefined;
    const cells = cellsFor(state, group);
    if (chosenCell !== undefined && cells.length > 1) hostWarnings.push(choiceText(group, chosenCell, cells));
  }
  return { ...compared, hostWarnings };
}

function choiceText(group: readonly Service[], cellId: string, cells: readonly string[]): string {
  const names = listed(group.map(({ name }) => name));
  const paths = listed([...new Set(group.flatMap(({ lrp }) => dataOf(lrp)))]);
  return `Skep chose ${cellId} for ${names} among ${listed(cells)}, and keeps that cell because of ${paths}. If the data lies on another host, name it: x-skep: {lrp: {placement: {constraints: [${pinText('CELL')}]}}}`;
}
