/**
 * Maps each route target to a backend whose server is the service address. Routes that must distinguish instances also
 * get server slots, whose addresses are set at runtime.
 */
import { isIpv4 } from '../../../model/ip.ts';
import { type RouteSpec, routeName } from '../../../model/route.ts';
import { addressAt } from '../../../model/service.ts';
import type { KnownServices } from '../../core/list.ts';
import type { StatRow } from './haproxy-stats.ts';

export interface Target {
  readonly backend: string;
  readonly route: RouteSpec;
  readonly guid: string;
  readonly weight: number;
  /** `ADDRESS:PORT` of the service. */
  readonly at: string;
  /** `ADDRESS:PORT` of the route's login service. */
  readonly loginAt?: string;
  /** Ready instances, addressed by host port so that all edge hosts derive the same cookie. */
  readonly instances: readonly { readonly index: number; readonly at: string }[];
}

/** An offset in the range that no service uses. The kernel refuses connections to it, so requests wait. */
const nobodysPlace = 3;
export const serviceServer = 'service';

/** Escapes text into a unique, valid HAProxy name. */
const asName = (text: string): string =>
  text.replace(/[^A-Za-z0-9.-]/g, (sign) => `_${sign.charCodeAt(0).toString(16)}`);

/** The prefix, before a colon, of all of a route's section names. */
export const routeId = (route: RouteSpec): string => asName(routeName(route));

export const hasSlots = ({ sticky, perInstance }: RouteSpec): boolean =>
  sticky === true || perInstance === true;

export function targetsOf(
  routes: readonly RouteSpec[],
  { range, services, cells }: Pick<KnownServices, 'range' | 'services' | 'cells'>,
): Target[] {
  const serviceAt = ({ guid, port }: Pick<RouteSpec['targets'][number], 'guid' | 'port'>): string => {
    const { address = '' } = services.get(guid) ?? {};
    return [isIpv4(address) ? address : addressAt(range, nobodysPlace), port].join(':');
  };
  const all = routes.flatMap((route) =>
    route.targets.map(({ guid, port, weight }): Target => {
      const { instances: listed = [] } = services.get(guid) ?? {};
      const instances = listed.flatMap(({ index, ready, cell, ports }) => {
        const host = cells.get(cell);
        const way = ports.find((one) => one.containerPort === port && one.protocol === 'tcp');
        const isThere = ready && host !== undefined && host.silent !== true && isIpv4(host.address);
        return isThere && way !== undefined ? [{ index, at: [host.address, way.hostPort].join(':') }] : [];
      });
      const backend = [routeId(route), asName(guid), port].join(':');
      const login = route.forwardAuth && { loginAt: serviceAt(route.forwardAuth) };
      return { backend, route, guid, weight, at: serviceAt({ guid, port }), instances, ...login };
    }),
  );
  return [...new Map(all.map((one) => [one.backend, one])).values()];
}

const slotsIn = (rows: readonly StatRow[] = []): StatRow[] =>
  rows.filter(({ server }) => server.startsWith('slot'));

/**
 * Adding slots requires a reload, so allocate enough to replace all instances at once, and keep the count while it
 * suffices.
 */
export function slotCount({ route, instances }: Target, rows: readonly StatRow[] | undefined): number {
  if (!hasSlots(route)) return 0;
  const slots = slotsIn(rows);
  const needed = new Set([...instances, ...slots.filter(({ isOn }) => isOn)].map(({ at }) => at)).size;
  return slots.length > needed ? slots.length : 2 * needed + 16;
}

/**
 * Returns the commands that update a running backend's servers. New instances are added before old ones are removed.
 */
export function serverCommands(target: Target, rows: readonly StatRow[] = []): string[] {
  const set = (server: string, what: string): string => `set server ${target.backend}/${server} ${what}`;
  const move = (server: string, at: string): string => set(server, `addr ${at.replace(':', ' port ')}`);
  const commands = rows
    .filter(({ server, at }) => server === serviceServer && at !== target.at)
    .map(({ server }) => move(server, target.at));
  const slots = slotsIn(rows);
  const wanted = new Set(target.instances.map(({ at }) => at));
  // An instance that becomes ready again reuses its slot, since two slots with one address would share a cookie.
  const known = new Map(slots.map((slot) => [slot.at, slot]));
  const free = slots.filter(({ isOn, at }) => !isOn && !wanted.has(at)).sort((a, b) => a.total - b.total);
  for (const at of wanted) {
    const slot = known.get(at) ?? free.shift();
    if (slot === undefined || slot.isOn) continue;
    commands.push(move(slot.server, at), set(slot.server, 'state ready'));
  }
  const leaving = slots.filter(({ isOn, at }) => isOn && !wanted.has(at));
  return [...commands, ...leaving.map(({ server }) => set(server, 'state maint'))];
}
