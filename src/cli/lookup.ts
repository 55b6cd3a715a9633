/**
 * Finds the LRP, task or instance that a name on the command line means. The beginning of a name is enough if only
 * one fits.
 */

import type { InstanceView, LrpView } from '../api/endpoints.ts';
import { nameAmong } from '../api/names.ts';
import type { Status } from '../api/status/status-shapes.ts';
import { SkepError } from '../base/core/errors.ts';
import { someOf } from '../base/core/text.ts';
import { didYouMean, nearest } from '../base/core/words.ts';
import { allPages } from '../client/pages.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import { lrpNameOf } from '../model/application-names.ts';
import type { ProcessGuid, TaskGuid } from '../model/ids.ts';
import { instanceName } from '../model/instance-name.ts';
import type { Task } from '../model/task.ts';
import { applicationIfAny } from './applications/find.ts';
import { applicationHere, namesApplication } from './applications/here.ts';
import type { Cli } from './cli.ts';
import { escapeText } from './core/escape.ts';

const pageQuery = (after: string | undefined) => (after === undefined ? {} : { after });

export function listLrps({ client, signal }: Cli, domain?: string): Promise<LrpView[]> {
  return allPages((after) => client.call('listLrps', { query: { domain, ...pageQuery(after) } }, { signal }));
}

export function listTasks({ client, signal }: Cli): Promise<Task[]> {
  return allPages((after) => client.call('listTasks', { query: pageQuery(after) }, { signal }));
}

/** The instances of one LRP, sorted by index. The ordinary one of an index comes first. */
export async function listInstances({ client, signal }: Cli, guid: string): Promise<InstanceView[]> {
  const rows = await allPages((after) =>
    client.call('listInstances', { query: { guid, ...pageQuery(after) } }, { signal }),
  );
  return rows.sort((a, b) => a.index - b.index || rank(a) - rank(b));
}

const rank = ({ presence }: ActualLrp): number => (presence === 'ORDINARY' ? 0 : 1);

/** Text that cannot be a guid is not worth a request of its own. */
const mayBeGuid = (name: string): boolean => /^[a-zA-Z0-9_-]{1,128}$/.test(name);

/** Throws `ResourceNotFound`, or `InvalidRequest` when several names fit. */
export async function findLrp(cli: Cli, name: string): Promise<LrpView> {
  const { view, sidecar } = await findContainer(cli, name);
  if (sidecar === undefined) return view;
  const { guid } = view.desired;
  throw new SkepError(
    'InvalidRequest',
    `${name} is a sidecar of ${guid}, but this command applies to a whole service`,
    {
      field: 'name',
      hint: `specify ${guid} instead. To target just the sidecar, use 'skep logs', 'skep exec' or 'skep update'`,
    },
  );
}

export interface FoundContainer {
  readonly view: LrpView;
  /** Absent: the main container. */
  readonly sidecar?: string | undefined;
}

/** The same, but `shop_proxy` may also be a service of a Compose file that runs as a sidecar. */
export async function findContainer(cli: Cli, name: string): Promise<FoundContainer> {
  const { client, signal } = cli;
  const exact = await orUndefined(name, () =>
    client.call('getLrp', { params: { guid: name as ProcessGuid } }, { signal }),
  );
  if (exact !== undefined) return { view: exact };
  const views = await listLrps(cli);
  for (const view of views) {
    const { domain, sidecars = [] } = view.desired;
    const sidecar = sidecars.find((one) => lrpNameOf(domain, one.name) === name)?.name;
    if (sidecar !== undefined) return { view, sidecar };
  }
  if (!views.some((view) => view.desired.guid.startsWith(name))) {
    await refuseUnknown(cli, name);
    await refuseService(cli, name, views);
  }
  const guid = nameAmong(
    'lrp',
    name,
    views.map((view) => view.desired.guid),
  );
  return { view: views.find((view) => view.desired.guid === guid) ?? gone('LRP', guid) };
}

/** A container of an LRP that a restored state does not know. */
export type Stray = NonNullable<Status['strays']>[number];

/** For what only adds to an answer. A user for one application may not ask about the whole cluster. */
export function ifAllowed<T>(answer: Promise<T>): Promise<T | undefined> {
  return answer.catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'Unauthorized') return undefined;
    throw error;
  });
}

/** None when the server is older and does not tell. */
export async function straysOf({ client, signal }: Cli, guid: string): Promise<readonly Stray[]> {
  const { strays = [] } = (await ifAllowed(client.call('status', {}, { signal }))) ?? {};
  return strays.filter((stray) => stray.guid === guid && stray.index !== undefined);
}

/** `late/0 on h2, late/1 on h3`. */
export const placesOf = (strays: readonly Stray[]): string =>
  strays.map(({ guid, index = 0, cellId }) => `${instanceName(guid, index)} on ${cellId}`).join(', ');

/** After a restore there may be containers of an LRP that the state does not know: it is no name that was mistyped. */
async function refuseUnknown(cli: Cli, name: string): Promise<void> {
  const strays = await straysOf(cli, name);
  if (strays.length === 0) return;
  throw new SkepError(
    'ResourceNotFound',
    `service "${name}" is not in the restored cluster state, but these instances are still running: ${placesOf(strays)}`,
    {
      hint: `stop the instances with 'skep rm ${name}', or recreate the service with 'skep run ${name}'`,
    },
  );
}

/** The name may be that of a service of this directory: mistyped, gone after `skep down`, or in an unreadable file. */
async function refuseService(cli: Cli, name: string, views: readonly LrpView[]): Promise<void> {
  const refusal = (hint: string, why = ''): SkepError =>
    new SkepError('ResourceNotFound', `${why}service "${escapeText(name)}" not found`, {
      field: 'name',
      hint,
    });
  const here = await applicationHere(cli);
  const view = here === undefined ? undefined : await applicationIfAny(cli, here).catch(() => undefined);
  if (view?.state === 'down') throw refusal('to run it again: skep up', `${here} is down: `);
  const guids = views.map(({ desired }) => desired.guid);
  if (nearest(name, guids) !== undefined || !namesApplication(cli)) return;
  if (here === undefined)
    throw refusal("short service names require a valid Compose file; run 'skep up --check' for details");
  const prefix = lrpNameOf(here, '');
  const meant = didYouMean(
    name,
    guids
      .flatMap((guid) => (guid.startsWith(prefix) ? guid.slice(prefix.length) : []))
      .filter((one) => one !== name),
  );
  if (meant !== undefined) throw refusal(meant);
}

/** Throws `ResourceNotFound`, or `InvalidRequest` when several names fit. */
export async function findTask(cli: Cli, name: string): Promise<Task> {
  const { client, signal } = cli;
  const exact = await orUndefined(name, () =>
    client.call('getTask', { params: { guid: name as TaskGuid } }, { signal }),
  );
  if (exact !== undefined) return exact;
  const tasks = await listTasks(cli);
  const guid = nameAmong(
    'task',
    name,
    tasks.map((task) => task.guid),
  );
  return tasks.find((task) => task.guid === guid) ?? gone('task', guid);
}

async function orUndefined<T>(name: string, ask: () => Promise<T>): Promise<T | undefined> {
  if (!mayBeGuid(name)) return undefined;
  try {
    return await ask();
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  }
}

/**
 * Commands that change something need the whole name. Otherwise, if somebody has just removed `web`, the name `web`
 * would mean `web-admin`. Throws `InvalidRequest`.
 */
export function requireWholeName(given: string, guid: string): void {
  if (given === guid) return;
  const message = `"${escapeText(given)}" is a prefix of ${guid}, but commands that make changes require the full name`;
  throw new SkepError('InvalidRequest', message, { field: 'name', hint: `use the full name: ${guid}` });
}

const indexesListed = 10;

/** Throws `ResourceNotFound` with the indexes that exist. */
export function noSuchInstance(guid: string, index: number, all: readonly ActualLrp[]): never {
  const known = [...new Set(all.map((lrp) => lrp.index))];
  const which = known.length === 1 ? 'index' : 'indexes';
  throw new SkepError('ResourceNotFound', `${instanceName(guid, index)} does not exist`, {
    field: 'index',
    hint:
      known.length === 0
        ? `${guid} has no instances`
        : `${guid} has ${which} ${someOf(known, indexesListed)}`,
  });
}

function gone(kind: string, guid: string): never {
  throw new SkepError('ResourceNotFound', `${kind} ${guid} was just removed`);
}
