/** An application's diagram: its routes and services, their connections, and the cells they run on. */

import type {
  ApplicationServiceView,
  ApplicationView,
} from '../../../api/applications/application-shapes.ts';
import type { ViewColumn } from '../../../api/views/view-columns.ts';
import { readyText } from '../../../wording/descriptions/application.ts';
import type { Content, RowsContext } from '../lists/list-spec.ts';
import type { Row } from '../page.ts';
import { resourceOf } from '../resource.ts';
import { widthOf } from '../screen/text.ts';
import type { Glyphs } from '../screen/theme.ts';
import { localColumn } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { instanceSeverity, signOf, volumesOf } from './service-facts.ts';
import { type Link, usersFirst, wiring } from './wiring.ts';

/** Cannot collide with a service name, which never contains a space. */
const routesTo = (service: string): string => `routes ${service}`;
const distinct = <T>(all: readonly T[]): T[] => [...new Set(all)];

/** All routes to one service share a row. */
function linksOf({ connections, services }: ApplicationView): Link[] {
  const names = new Set(services.map(({ name }) => name));
  return connections
    .filter(({ kind, from, to }) => names.has(to) && (kind === 'route' || (names.has(from) && from !== to)))
    .map(({ kind, from, to }) => ({ from: kind === 'route' ? routesTo(to) : from, to }));
}

/** Lists the services that a service uses, such as `db:5432, cache`. */
function usesText({ connections }: ApplicationView, name: string): string {
  const own = connections.filter(({ kind, from }) => kind !== 'route' && from === name);
  const texts = [...Map.groupBy(own, ({ to }) => to)].map(([to, all]) =>
    [to, ...distinct(all.flatMap(({ port }) => port ?? []))].join(':'),
  );
  return texts.join(', ');
}

/**
 * One status icon per instance, or a count with the worst icon. `#` marks a cell that stores one of the service's
 * volumes.
 */
function cellText(
  view: ApplicationView,
  service: ApplicationServiceView,
  cells: readonly string[],
  { severity }: Glyphs,
): string {
  const all = service.instances
    .filter(({ cellId }) => cellId && cells.includes(cellId))
    .map(instanceSeverity);
  const worst = (['bad', 'warn', 'ok'] as const).find((one) => all.includes(one)) ?? 'idle';
  const signs = all.length > 2 ? `${all.length}${severity[worst]}` : all.map((one) => severity[one]).join('');
  return signs + (volumesOf(view, service).some(({ home }) => home && cells.includes(home)) ? '#' : '');
}

const numberColumns = 5;

/**
 * Numbers the cells if their names do not fit. If the numbers do not fit either, the remaining cells share the last
 * column.
 */
function cellColumns(view: ApplicationView, room: number): { title: string; cells: string[] }[] {
  const homes = view.services.flatMap((service) =>
    volumesOf(view, service).flatMap(({ home }) => home ?? []),
  );
  const running = view.services.flatMap(({ instances }) => instances.flatMap(({ cellId }) => cellId ?? []));
  const cells = distinct([...running, ...homes]).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  if (cells.reduce((sum, cell) => sum + Math.max(3, cell.length) + 2, 0) <= room)
    return cells.map((cell) => ({ title: cell, cells: [cell] }));
  const most = Math.max(1, Math.floor(room / numberColumns));
  const own = cells.length <= most ? cells.length : most - 1;
  const numbered = cells.slice(0, own).map((cell, at) => ({ title: String(at + 1), cells: [cell] }));
  return own === cells.length
    ? numbered
    : [...numbered, { title: `+${cells.length - own}`, cells: cells.slice(own) }];
}

function details(view: ApplicationView, service: ApplicationServiceView): TextLine[] {
  const { name, instances, why, health } = service;
  const users = distinct(view.connections.filter(({ to }) => to === name).map(({ from }) => from));
  const places = [
    ...Map.groupBy(
      instances.flatMap(({ cellId }) => cellId ?? []),
      String,
    ),
  ].map(([cell, { length }]) => (length === 1 ? cell : `${cell} (${length})`));
  const volumes = volumesOf(view, service).map((one) => `${one.name} on ${one.home ?? 'no host'}`);
  const parts = {
    uses: usesText(view, name),
    'used by': users.join(', '),
    on: places.join(', '),
    volumes: volumes.join(', '),
  };
  const text = Object.entries(parts).flatMap(([key, value]) => (value === '' ? [] : `${key} ${value}`));
  return [
    ...(health === 'bad' || health === 'warn' ? [{ text: why, role: health }] : []),
    { text: `${name}: ${text.join('; ')}` },
  ];
}

export function drawing(view: ApplicationView, { size, glyphs }: RowsContext): Omit<Content, 'none'> {
  const links = linksOf(view);
  const entries = distinct(links.map(({ from }) => from)).filter((from) => from.includes(' '));
  const order = usersFirst([...entries, ...view.services.map(({ name }) => name)], links);
  const wires = wiring(order, links, Math.min(60, Math.floor(size.columns / 4)), glyphs);
  const routesOf = (key: string): string[] =>
    view.connections
      .filter(({ kind, to }) => kind === 'route' && routesTo(to) === key)
      .map(({ from }) => from);
  const labels = order.map((key) => {
    const [first = key, ...more] = routesOf(key);
    return more.length === 0 ? first : `${first} +${more.length}`;
  });
  const widest = (texts: readonly string[], least: number): number => Math.max(least, ...texts.map(widthOf));
  const nameWidth = Math.min(widest(labels, 7), 40, Math.floor(size.columns / 4));
  const wireWidth = widest(wires.rows, 4);
  const places = cellColumns(view, size.columns - 4 - nameWidth - wireWidth - 10);
  const columns: ViewColumn[] = [
    localColumn('name', 'SERVICE', 1, [nameWidth, nameWidth]),
    localColumn('wires', '', 1, [wireWidth, wireWidth]),
    localColumn('ready', 'READY', 2, [5, 7], 'count'),
    ...places.map(({ title }, at) => localColumn(`cell ${at}`, title, 3, [3, 4])),
    localColumn('uses', 'USES', 4, [10, 200]),
  ];
  const rows = order.map((key, y): Row => {
    const service = view.services.find(({ name }) => name === key);
    const cells = places.map((place, at) => [
      `cell ${at}`,
      service ? cellText(view, service, place.cells, glyphs) : '',
    ]);
    const values = { name: labels[y] ?? key, wires: wires.rows[y] ?? '', ...Object.fromEntries(cells) };
    if (service === undefined)
      return {
        key,
        values: { ...values, ready: '', uses: '' },
        details: () => [{ text: `routes: ${routesOf(key).join(', ')}` }],
      };
    return {
      key,
      values: { ...values, ready: readyText(service), uses: usesText(view, key) },
      severity: signOf(service),
      details: () => details(view, service),
      resource: resourceOf({ kind: 'lrp', guid: service.guid }, { desired: service.wanted }),
    };
  });
  const numbers = places.flatMap(({ title, cells }) =>
    title === cells[0] ? [] : `${title}=${cells.length > 1 ? 'others' : cells[0]}`,
  );
  const above = [
    `o: uses the service at the end of the line   ${glyphs.severity.ok}: instance   #: volume`,
    numbers.length === 0 ? '' : `hosts: ${numbers.join(' ')}`,
    wires.hidden === 0 ? '' : `${wires.hidden} connections do not fit in the diagram. All are listed below.`,
  ];
  return { above: above.filter(Boolean).map((text) => ({ text, role: 'dim' })), columns, rows };
}
