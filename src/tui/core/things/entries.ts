/** The entries that several kinds share in the table of thing-actions.ts. */

import { instanceName } from '../../../model/instance-name.ts';
import type { ActionId } from '../actions.ts';
import { askFirst, refusalPage } from '../dialogs/ask-first.ts';
import { asks, copies, opens, perform } from '../keys.ts';
import type { ConsoleRequest, Does, Page, PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Target } from '../subject.ts';
import { chartOf, logRequestOf, lrpsOf, type Thing } from './thing.ts';

export interface Acting<T> {
  /** The marked things, or else the one. */
  readonly all: readonly T[];
  readonly pages: PageFactories;
  readonly context: PageContext;
}

/** What one action does with one thing. Hints ask this for each frame, so the work belongs into the result. */
export interface ThingEntry<T> {
  (thing: T, acting: Acting<T>): Does;
  /** How many marked things it takes. Absent: one. */
  readonly most?: number;
}

export type Entries<T> = Readonly<Partial<Record<ActionId, ThingEntry<T>>>>;

/** Each one needs its own streams, its own console or its own requests. */
const severalMax = 20;

const upTo = <T>(most: number, entry: ThingEntry<T>): ThingEntry<T> => Object.assign(entry, { most });

export const page =
  <T>(make: (thing: T, pages: PageFactories) => Page): ThingEntry<T> =>
  (thing, { pages }) =>
    opens(() => make(thing, pages));

export const dialog =
  <T>(make: (thing: T, pages: PageFactories) => Page): ThingEntry<T> =>
  (thing, { pages }) =>
    asks(() => make(thing, pages));

/** One plan for all marked things. */
export const plan = (
  name: `${'scale' | 'restart' | 'stop' | 'delete' | 'drain' | 'cordon' | 'uncordon'}Dialog`,
) =>
  upTo<Target>(Infinity, (_, { all, pages }) =>
    asks(() => pages[name](all.map(({ subject, values }) => ({ subject, values })))),
  );

export const text = (what: 'describe' | 'raw' | 'why') =>
  upTo<Target>(severalMax, ({ subject }, { all, pages }) =>
    opens(() =>
      all.length === 1
        ? pages[what](subject)
        : pages.several(
            what,
            all.map((one) => one.subject),
          ),
    ),
  );

export const reasons = page<Thing>((thing, pages) => pages.reasons(thing));

export const copy = upTo<Thing>(Infinity, ({ name }, { all }) =>
  copies(all.map((one) => one.name).join('\n'), all.length === 1 ? name : `${all.length} names`),
);

export const logs = (previous: boolean) =>
  upTo<Thing>(severalMax, ({ name, kind }, { all, pages, context }) => {
    const find = (): Does => {
      const request = logRequestOf(all, context.settings.at);
      if (request !== undefined) return opens(() => pages.logs({ ...request, previous }));
      return kind === 'schedule'
        ? `no logs for any run of ${name}`
        : `${name} has no services, so there are no logs`;
    };
    // A container always has logs, so its hint needs no request.
    return all.every((one) => 'subject' in one) ? () => perform(find()) : find();
  });

export const metrics: ThingEntry<Thing> = (thing, { pages }) => {
  const subject = chartOf(thing);
  return subject ? opens(() => pages.metrics(subject)) : `metrics are not collected for ${thing.name}`;
};

/** A longer filter is refused. */
const patternMaxLength = 280;

function filtered(names: readonly string[], list: (pattern: string) => Page): Does {
  const pattern = names.map((name) => name.replace(/[.+*[\]]/g, '\\$&')).join('|');
  return pattern.length > patternMaxLength
    ? 'too many rows marked: press U to clear marks'
    : opens(() => list(pattern));
}

export const events = upTo<Thing>(Infinity, (thing, { all, pages }) => {
  if (all.length === 1 && 'subject' in thing) return opens(() => pages.events(thing.subject));
  const end = thing.kind === 'application' ? '(_|/|$)' : '(/|$)';
  return filtered(
    all.map(({ name }) => name),
    (names) => pages.list({ kind: 'events', filter: `subject:^(${names})${end}` }),
  );
});

export const routesTo = upTo<Thing>(Infinity, (_, { all, pages }) =>
  opens(() => pages.routes(all.flatMap(lrpsOf))),
);

export const owner = upTo<Thing>(Infinity, ({ name }, { all, pages }) => {
  const guids = [...new Set(all.flatMap(lrpsOf))];
  if (guids.length === 0) return `${name} does not belong to a service`;
  if (guids.length === 1) return opens(() => pages.list({ kind: 'lrps', cursor: guids[0] }));
  return filtered(guids, (names) => pages.list({ kind: 'lrps', filter: `lrp:^(${names})$` }));
});

function hostOf(thing: Thing): string {
  if (thing.kind === 'host') return thing.name;
  if (thing.kind === 'volume') return thing.volume.home ?? '';
  return 'values' in thing ? String(thing.values['cell'] ?? '') : '';
}

export const cellOf = upTo<Thing>(Infinity, ({ name }, { all, pages }) => {
  const cells = [...new Set(all.map(hostOf))].filter((one) => one !== '');
  const [cell] = cells;
  if (cell === undefined) return `${name} is not on any host: press W to see why`;
  if (cells.length === 1) return opens(() => pages.cell(cell));
  return filtered(cells, (names) => pages.list({ kind: 'cells', filter: `cell:^(${names})$` }));
});

type How = Pick<ConsoleRequest, 'kind' | 'full'>;

/** Consoles in instances, tasks or hosts. Several stand side by side in panes. */
export const consoles = (how: How) =>
  upTo<Thing>(severalMax, (_, { all }) => () => {
    const [open, ...beside] = all.map(
      ({ kind, name }): ConsoleRequest => ({
        target: name,
        ...(all.length === 1 ? how : { kind: how.kind }),
        ...(kind === 'task' && { task: true }),
        ...(kind === 'host' && { host: true }),
      }),
    );
    return open ? [{ do: 'console', open, ...(beside.length > 0 && { beside }) }] : [];
  });

/** A console in an instance of its service that runs. */
export const consoleOfService =
  (how: How): ThingEntry<Thing> =>
  (thing) => {
    const [guid, ...others] = lrpsOf(thing);
    if (guid === undefined) return `${thing.name} has no services`;
    if (others.length > 0) return `${thing.name} has several services: select one`;
    return asks(() =>
      askFirst({
        title: guid,
        route: 'listInstances',
        input: { query: { guid, limit: 100 } },
        answered({ rows }) {
          const there = rows.filter(({ presence }) => presence !== 'SUSPECT');
          const one =
            there.find(({ state }) => state === 'RUNNING') ?? there.find(({ state }) => state === 'CLAIMED');
          return {
            page: refusalPage(
              guid,
              `${guid} has no running instances. Select it and press W to see why, or l for its logs.`,
            ),
            effects: one && [
              { do: 'close' },
              { do: 'console', open: { target: instanceName(guid, one.index), ...how } },
            ],
          };
        },
      }),
    );
  };
