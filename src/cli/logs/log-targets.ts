/** Resolves the names and flags of `skep logs` into a search and the current instances. */

import type { LogSearch } from '../../api/logs/log-search.ts';
import { nameAmong } from '../../api/names.ts';
import { isNotFound, SkepError } from '../../base/core/errors.ts';
import { allPages } from '../../client/pages.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { CellId } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import { requireSidecar } from '../../wording/workloads/sidecar-text.ts';
import { parseTarget, splitSidecar, type Target } from '../core/target.ts';
import { orApplication, requireApplicationHere, wholeApplication } from '../names/application-here.ts';
import {
  type FoundContainer,
  findContainer,
  listInstances,
  listLrps,
  noSuchInstance,
} from '../names/lookup.ts';
import { namedIfAny } from '../names/named.ts';
import type { Cli } from '../session/cli.ts';
import { hasStored } from './stored-logs.ts';

export interface TargetFlags {
  readonly app?: string;
  readonly host?: string;
  readonly definition?: number;
  readonly sidecar?: string;
  readonly main?: boolean;
  readonly follow?: boolean;
}

export interface LogTargets {
  readonly about: LogSearch;
  /** The LRPs to follow, or undefined for all LRPs on the cell. */
  readonly lrps: readonly Target[] | undefined;
  /** The current instance records. */
  readonly instances: readonly ActualLrp[];
  /** Instances on lost hosts. */
  readonly away: readonly ActualLrp[];
  isAsked(instance: ActualLrp): boolean;
  /** At least one name exists only in the stored logs. */
  readonly isGone: boolean;
}

export const cellOf = (lrp: ActualLrp): string | undefined =>
  lrp.cellId ?? (lrp.crashes?.at(-1) ?? lrp.completed)?.cellId;

const textOf = ({ name, index }: Target): string => (index === undefined ? name : instanceName(name, index));

/** Throws `ResourceNotFound` if a name matches neither a record nor a stored log. */
export async function findTargets(
  cli: Cli,
  names: readonly string[],
  flags: TargetFlags,
): Promise<LogTargets> {
  const { app, definition } = flags;
  const cell = flags.host === undefined ? undefined : await findCell(cli, flags.host);
  const { about, lrps, isGone: isNameGone } = await namesOrApplication(cli, names, app, cell);
  const sidecar = flags.main === true ? '' : (flags.sidecar ?? about.sidecar);
  let isGone = isNameGone;
  if (sidecar && lrps?.length && (await isSidecarGone(cli, lrps, { ...about, sidecar }))) isGone = true;
  const all: ActualLrp[] = lrps === undefined ? await instancesOn(cli, cell) : [];
  for (const target of lrps ?? []) {
    const found = await instancesOf(cli, target, flags);
    isGone ||= found === undefined;
    all.push(...(found ?? []));
  }
  const isAsked = (instance: ActualLrp): boolean =>
    (cell === undefined || cellOf(instance) === cell) &&
    (definition === undefined || (instance.definition ?? 1) === definition);
  return {
    about: { ...about, cell, definition, sidecar },
    lrps,
    instances: all.filter((lrp) => lrp.presence === 'ORDINARY' && isAsked(lrp)),
    away: all.filter((lrp) => lrp.presence === 'SUSPECT' && isAsked(lrp)),
    isAsked,
    isGone,
  };
}

/**
 * An application takes precedence over a removed LRP of the same name, because with a lost cell any name might have
 * stored logs.
 */
const namesOrApplication: typeof namesOf = async (cli, names, app, cell) => {
  const [only, ...more] = names;
  if (only === undefined || more.length > 0 || app !== undefined) return await namesOf(cli, names, app, cell);
  const found = await namesOf(cli, names, app, cell).catch(async (error: unknown) =>
    namesOf(cli, [], await orApplication(cli, only, error), cell),
  );
  const whole = found.isGone ? await wholeApplication(cli, names) : undefined;
  if (whole !== undefined) return await namesOf(cli, [], whole.name, cell);
  // Exclude volumes, which often share the name of a removed LRP.
  const kinds = only.includes(':') ? undefined : (['schedule', 'host', 'route'] as const);
  if (!found.isGone || cell !== undefined || (await namedIfAny(cli, only, kinds)) === undefined) return found;
  throw new SkepError('ResourceNotFound', `service "${only}" not found`, { field: 'name' });
};

async function namesOf(
  cli: Cli,
  names: readonly string[],
  application: string | undefined,
  cell: CellId | undefined,
): Promise<Pick<LogTargets, 'about' | 'lrps' | 'isGone'>> {
  if (names.length > 0) {
    const [lrps, task]: [Target[], string[]] = [[], []];
    const sidecars = new Set<string | undefined>();
    let isGone = false;
    for (const [text, typed] of names.map(splitSidecar)) {
      const found = await findName(cli, await targetIn(cli, application, text));
      isGone ||= typeof found === 'string' || found.isGone === true;
      if (typeof found === 'string') task.push(found);
      else if (!lrps.some((one) => textOf(one) === textOf(found)))
        lrps.push({ name: found.name, index: found.index });
      sidecars.add(typeof found === 'string' ? undefined : (typed ?? found.sidecar));
    }
    // If the names refer to different containers, read all containers.
    const [sidecar] = sidecars.size === 1 ? sidecars : [];
    return { about: { lrp: lrps.map(textOf), task, sidecar }, lrps, isGone };
  }
  if (application === undefined) {
    if (cell !== undefined) return { about: {}, lrps: undefined, isGone: false };
    const here = await requireApplicationHere(cli, 'specify a service, an application, or --host NAME');
    return await namesOf(cli, [], here, cell);
  }
  const about = { application, kind: 'lrp' } as const;
  const lrps = (await listLrps(cli, application)).map(({ desired }) => ({ name: desired.guid }));
  if (lrps.length > 0 || (/^[\w-]{1,63}$/.test(application) && (await hasStored(cli, about))))
    return { about, lrps, isGone: lrps.length === 0 };
  throw new SkepError('ResourceNotFound', `application "${application}" has no running services`, {
    hint: 'to list applications: skep apps',
  });
}

/**
 * `skep run --app` creates LRPs without the application prefix. A prefixed service of the same name takes precedence.
 */
async function targetIn(cli: Cli, application: string | undefined, text: string): Promise<Target> {
  if (application === undefined) return parseTarget(text);
  const service = parseTarget(lrpNameOf(application, text));
  const names = (await listLrps(cli, application)).map(({ desired }): string => desired.guid);
  const [name = ''] = text.split('/');
  return names.includes(name) && !names.includes(service.name) ? { ...service, name } : service;
}

/** A removed LRP's full name takes precedence over a prefix match. A string result is a task name. */
async function findName(
  cli: Cli,
  target: Target,
): Promise<(Target & Pick<FoundContainer, 'sidecar'> & { readonly isGone?: boolean }) | string> {
  const { name } = target;
  const found = await findContainer(cli, name).catch((error: unknown) => {
    if (error instanceof SkepError && (isNotFound(error) || error.code === 'InvalidRequest')) return error;
    throw error;
  });
  const lrp =
    found instanceof SkepError
      ? undefined
      : { ...target, name: found.view.desired.guid, sidecar: found.sidecar };
  if (lrp !== undefined && (lrp.name === name || lrp.sidecar !== undefined)) return lrp;
  if (await hasStored(cli, { lrp: [name] })) return { ...target, isGone: true };
  if (lrp !== undefined) return lrp;
  if (target.index === undefined && (await hasStored(cli, { task: [name] }, false))) return name;
  throw found;
}

/** Throws `ResourceNotFound` if the sidecar appears in neither the LRPs nor the stored logs. */
async function isSidecarGone(
  cli: Cli,
  lrps: readonly Target[],
  about: LogSearch & { sidecar: string },
): Promise<boolean> {
  const all = await Promise.all(lrps.map(({ name }) => findContainer(cli, name).catch(() => undefined)));
  const sidecars = all.flatMap((found) => found?.view.desired.sidecars ?? []);
  if (sidecars.some(({ name }) => name === about.sidecar)) return false;
  if (!(await hasStored(cli, about)))
    requireSidecar(lrps.map(textOf).join(' or '), { sidecars }, about.sidecar);
  return true;
}

async function findCell({ client, signal }: Cli, name: string): Promise<CellId> {
  const { rows, lost = [] } = await client.call('listCells', {}, { signal });
  const known = [...rows.map(({ presence }) => presence.cellId), ...lost.map(({ cellId }) => cellId)];
  return nameAmong('host', name, known) as CellId;
}

const instancesOn = ({ client, signal }: Cli, cell: string | undefined): Promise<ActualLrp[]> =>
  allPages((after) => client.call('listInstances', { query: { cell, after } }, { signal }));

/** Returns undefined if the index was removed by scaling down but still has stored logs. */
async function instancesOf(
  cli: Cli,
  target: Target,
  { follow }: TargetFlags,
): Promise<ActualLrp[] | undefined> {
  const { name, index } = target;
  const all = await listInstances(cli, name);
  const found = all.filter((lrp) => index === undefined || lrp.index === index);
  if (index === undefined || found.length > 0 || follow === true) return found;
  return (await hasStored(cli, { lrp: [textOf(target)] }))
    ? undefined
    : noSuchInstance(
        name,
        index,
        all.filter((lrp) => lrp.presence === 'ORDINARY'),
      );
}
