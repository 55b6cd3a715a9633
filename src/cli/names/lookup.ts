/** Resolves a name or unique prefix on the command line to an LRP, task or instance. */

import type { InstanceView, LrpView } from '../../api/endpoints.ts';
import { nameAmong } from '../../api/names.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { didYouMean, nearest } from '../../base/core/words.ts';
import { allPages } from '../../client/pages.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import type { Task } from '../../model/task.ts';
import { escapeText } from '../core/escape.ts';
import { parseTarget } from '../core/target.ts';
import type { Cli } from '../session/cli.ts';
import { applicationHere, namesApplication } from './application-here.ts';
import { applicationIfAny } from './find-application.ts';

const pageQuery = (after: string | undefined) => (after === undefined ? {} : { after });

export function listLrps({ client, signal }: Cli, domain?: string): Promise<LrpView[]> {
  return allPages((after) => client.call('listLrps', { query: { domain, ...pageQuery(after) } }, { signal }));
}

export function listTasks({ client, signal }: Cli): Promise<Task[]> {
  return allPages((after) => client.call('listTasks', { query: pageQuery(after) }, { signal }));
}

/** Lists an LRP's instances by index, with the ordinary record first within each index. */
export async function listInstances({ client, signal }: Cli, guid: string): Promise<InstanceView[]> {
  const rows = await allPages((after) =>
    client.call('listInstances', { query: { guid, ...pageQuery(after) } }, { signal }),
  );
  return rows.sort((a, b) => a.index - b.index || rank(a) - rank(b));
}

const rank = ({ presence }: ActualLrp): number => (presence === 'ORDINARY' ? 0 : 1);

/** Avoids a request for text that cannot be a guid. */
const mayBeGuid = (name: string): boolean => /^[a-zA-Z0-9_-]{1,128}$/.test(name);

/** Throws `ResourceNotFound`, or `InvalidRequest` if the name is ambiguous. */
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
  /** Absent for the main container. */
  readonly sidecar?: string | undefined;
}

/** Like `findLrp`, but also accepts a Compose service that runs as a sidecar, such as `shop_proxy`. */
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

/** A container whose LRP is missing from the restored state. */
export type StrayContainer = NonNullable<Status['strays']>[number];

/** Ignores `Unauthorized` for optional details, since application-scoped users cannot query the whole cluster. */
export function unlessUnauthorized<T>(answer: Promise<T>): Promise<T | undefined> {
  return answer.catch((error: unknown) => {
    if (error instanceof SkepError && error.code === 'Unauthorized') return undefined;
    throw error;
  });
}

export async function straysOf({ client, signal }: Cli, guid: string): Promise<readonly StrayContainer[]> {
  const { strays = [] } = (await unlessUnauthorized(client.call('status', {}, { signal }))) ?? {};
  return strays.filter((stray) => stray.guid === guid && stray.index !== undefined);
}

/** Lists stray instances and their hosts, such as `late/0 on h2, late/1 on h3`. */
export const strayLocations = (strays: readonly StrayContainer[]): string =>
  strays.map(({ guid, index = 0, cellId }) => `${instanceName(guid, index)} on ${cellId}`).join(', ');

/**
 * Throws a specific error if the LRP is missing from the restored state but still has containers, since the name is not
 * a typo.
 */
async function refuseUnknown(cli: Cli, name: string): Promise<void> {
  const strays = await straysOf(cli, name);
  if (strays.length === 0) return;
  throw new SkepError(
    'ResourceNotFound',
    `service "${name}" is not in the restored cluster state, but these instances are still running: ${strayLocations(strays)}`,
    {
      hint: `stop the instances with 'skep rm ${name}', or recreate the service with 'skep run ${name}'`,
    },
  );
}

/**
 * Throws a specific error for a service of the current directory that is mistyped, removed by `skep down`, or in an
 * unreadable file.
 */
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

/** Throws `ResourceNotFound`, or `InvalidRequest` if the name is ambiguous. */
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
  return mayBeGuid(name) ? await ask().catch(ignoreNotFound) : undefined;
}

/**
 * Throws `InvalidRequest` for a prefix. Mutating commands need the full name, or `web` would match `web-admin` once
 * `web` is removed.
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

/** Resolves `NAME` or `NAME/INDEX` to the hosts to query and a filter for the instance names in their responses. */
export async function selectInstances(cli: Cli, name: string) {
  const target = parseTarget(name);
  const { guid } = (await findLrp(cli, target.name)).desired;
  const instances = await listInstances(cli, guid);
  const cells = new Set(instances.flatMap(({ cellId }) => (cellId === undefined ? [] : [cellId])));
  const exact = target.index === undefined ? undefined : `${guid}/${target.index}`;
  const isMeant = (shown: string): boolean =>
    exact === undefined ? shown.startsWith(`${guid}/`) : shown === exact;
  return { cells: [...cells], isMeant };
}
