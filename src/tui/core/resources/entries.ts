/** Action table entries shared by several resource kinds. */

import { instanceName } from '../../../model/instance-name.ts';
import type { ActionId } from '../actions/actions.ts';
import type { Target } from '../actions/subject.ts';
import { askFirst, refusalPage } from '../dialogs/ask-first.ts';
import { asks, copies, opens, perform } from '../keys.ts';
import type { ConsoleRequest, Does, Page, PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { chartOf, logRequestOf, lrpsOf, type Resource } from '../resource.ts';

export interface Acting<T> {
  /** The marked resources, or the selected one if none are marked. */
  readonly all: readonly T[];
  readonly pages: PageFactories;
  readonly context: PageContext;
}

/** Returns an action's handler for a resource. Hints call this on every frame, so defer any work to the handler. */
export interface ResourceEntry<T> {
  (resource: T, acting: Acting<T>): Does;
  /** Maximum number of marked resources the action accepts. Defaults to 1. */
  readonly most?: number;
}

export type Entries<T> = Readonly<Partial<Record<ActionId, ResourceEntry<T>>>>;

/** Limits bulk actions that need separate streams, consoles or requests per resource. */
const severalMax = 20;

const upTo = <T>(most: number, entry: ResourceEntry<T>): ResourceEntry<T> => Object.assign(entry, { most });

export const page =
  <T>(make: (resource: T, pages: PageFactories) => Page): ResourceEntry<T> =>
  (resource, { pages }) =>
    opens(() => make(resource, pages));

export const dialog =
  <T>(make: (resource: T, pages: PageFactories) => Page): ResourceEntry<T> =>
  (resource, { pages }) =>
    asks(() => make(resource, pages));

/** Opens one plan dialog for all marked resources. */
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

export const reasons = page<Resource>((resource, pages) => pages.reasons(resource));

export const copy = upTo<Resource>(Infinity, ({ name }, { all }) =>
  copies(all.map((one) => one.name).join('\n'), all.length === 1 ? name : `${all.length} names`),
);

export const logs = (previous: boolean) =>
  upTo<Resource>(severalMax, ({ name, kind }, { all, pages, context }) => {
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

export const metrics: ResourceEntry<Resource> = (resource, { pages }) => {
  const subject = chartOf(resource);
  return subject ? opens(() => pages.metrics(subject)) : `metrics are not collected for ${resource.name}`;
};

/** Longer filters are rejected. */
const patternMaxLength = 280;

function filtered(names: readonly string[], list: (pattern: string) => Page): Does {
  const pattern = names.map((name) => name.replace(/[.+*[\]]/g, '\\$&')).join('|');
  return pattern.length > patternMaxLength
    ? 'too many rows marked: press U to clear marks'
    : opens(() => list(pattern));
}

export const events = upTo<Resource>(Infinity, (resource, { all, pages }) => {
  if (all.length === 1 && 'subject' in resource) return opens(() => pages.events(resource.subject));
  const end = resource.kind === 'application' ? '(_|/|$)' : '(/|$)';
  return filtered(
    all.map(({ name }) => name),
    (names) => pages.list({ kind: 'events', filter: `subject:^(${names})${end}` }),
  );
});

export const routesTo = upTo<Resource>(Infinity, (_, { all, pages }) =>
  opens(() => pages.routes(all.flatMap(lrpsOf))),
);

export const owner = upTo<Resource>(Infinity, ({ name }, { all, pages }) => {
  const guids = [...new Set(all.flatMap(lrpsOf))];
  if (guids.length === 0) return `${name} does not belong to a service`;
  if (guids.length === 1) return opens(() => pages.list({ kind: 'lrps', cursor: guids[0] }));
  return filtered(guids, (names) => pages.list({ kind: 'lrps', filter: `lrp:^(${names})$` }));
});

function hostOf(resource: Resource): string {
  if (resource.kind === 'host') return resource.name;
  if (resource.kind === 'volume') return resource.volume.home ?? '';
  return 'values' in resource ? String(resource.values['cell'] ?? '') : '';
}

export const cellOf = upTo<Resource>(Infinity, ({ name }, { all, pages }) => {
  const cells = [...new Set(all.map(hostOf))].filter((one) => one !== '');
  const [cell] = cells;
  if (cell === undefined) return `${name} is not on any host: press W to see why`;
  if (cells.length === 1) return opens(() => pages.cell(cell));
  return filtered(cells, (names) => pages.list({ kind: 'cells', filter: `cell:^(${names})$` }));
});

type How = Pick<ConsoleRequest, 'kind' | 'full'>;

/** Opens consoles in instances, tasks or hosts. Multiple consoles open side by side in panes. */
export const consoles = (how: How) =>
  upTo<Resource>(severalMax, (_, { all }) => () => {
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

/** Opens a console in a running instance of the resource's service. */
export const consoleOfService =
  (how: How): ResourceEntry<Resource> =>
  (resource) => {
    const [guid, ...others] = lrpsOf(resource);
    if (guid === undefined) return `${resource.name} has no services`;
    if (others.length > 0) return `${resource.name} has several services: select one`;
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
