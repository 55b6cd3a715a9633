/** Finds what the names and flags of `skep logs` mean: what to search for, and which instances there are now. */
import type { FoundLog, LogSearch } from '../../api/logs/log-search.ts';
import { SkepError } from '../../base/core/errors.ts';
import { nearest } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { instanceName } from '../../model/instance-name.ts';
import type { Cli } from '../cli.ts';
import { parseTarget, resolveName, type Target } from '../core/target.ts';
import { allPages, findLrp, listInstances, listLrps, noSuchInstance } from '../lookup.ts';
import { hasStored } from './stored-logs.ts';

export interface TargetFlags {
  readonly app?: string;
  readonly cell?: string;
  readonly definition?: number;
  readonly sidecar?: string;
  readonly follow?: boolean;
}

export interface LogTargets {
  readonly about: LogSearch;
  /** The LRPs to follow. Undefined: all that run on the cell. */
  readonly lrps: readonly Target[] | undefined;
  /** Their records now. */
  readonly instances: readonly ActualLrp[];
  isAsked(instance: ActualLrp): boolean;
  /** False for an index that was scaled away while others run. */
  isCurrent(log: FoundLog): boolean;
}

export const cellOf = (lrp: ActualLrp): string | undefined =>
  lrp.cellId ?? (lrp.crashes?.at(-1) ?? lrp.completed)?.cellId;

const textOf = ({ name, index }: Target): string => (index === undefined ? name : instanceName(name, index));
const isNotFound = (error: unknown): boolean =>
  error instanceof SkepError && error.code === 'ResourceNotFound';

/** Throws `ResourceNotFound` for a name that neither a record nor a stored log has. */
export async function findTargets(
  cli: Cli,
  names: readonly string[],
  flags: TargetFlags,
): Promise<LogTargets> {
  const { app, definition } = flags;
  const cell = flags.cell === undefined ? undefined : await findCell(cli, flags.cell);
  const { about, lrps } = await namesOf(cli, names, app, cell);
  const all: ActualLrp[] = lrps === undefined ? await instancesOn(cli, cell) : [];
  for (const target of lrps ?? []) all.push(...(await instancesOf(cli, target, flags)));
  const isAsked = (instance: ActualLrp): boolean =>
    (cell === undefined || cellOf(instance) === cell) &&
    (definition === undefined || (instance.definition ?? 1) === definition);
  const current = new Set(all.flatMap(({ guid, index }) => [guid, instanceName(guid, index)]));
  return {
    about: { ...about, cell, definition, sidecar: flags.sidecar },
    lrps,
    instances: all.filter(isAsked),
    isAsked,
    isCurrent: ({ kind, guid, index }) =>
      kind === 'task' ||
      current.has(instanceName(guid, index)) ||
      about.lrp?.includes(instanceName(guid, index)) === true ||
      // A service that left its application is read by its name.
      (!current.has(guid) && (lrps?.length === 0 || lrps?.some(({ name }) => name === guid) === true)),
  };
}

async function namesOf(
  cli: Cli,
  names: readonly string[],
  application: string | undefined,
  cell: CellId | undefined,
): Promise<Pick<LogTargets, 'about' | 'lrps'>> {
  if (names.length > 0) {
    const [lrps, task]: [Target[], string[]] = [[], []];
    for (const text of names) {
      const found = await findName(
        cli,
        parseTarget(application === undefined ? text : lrpNameOf(application, text)),
      );
      if (typeof found === 'string') task.push(found);
      else lrps.push(found);
    }
    return { about: { lrp: lrps.map(textOf), task }, lrps };
  }
  if (application === undefined) {
    if (cell !== undefined) return { about: {}, lrps: undefined };
    throw new SkepError('InvalidRequest', 'NAME is missing', {
      hint: 'name an LRP, an application with --app NAME, or a cell with --cell NAME',
    });
  }
  const about = { application, kind: 'lrp' } as const;
  const lrps = (await listLrps(cli, application)).map(({ desired }) => ({ name: desired.guid }));
  if (lrps.length > 0 || (/^[\w-]{1,63}$/.test(application) && (await hasStored(cli, about))))
    return { about, lrps };
  throw new SkepError('ResourceNotFound', `nothing of an application "${application}" runs`, {
    hint: '`skep apps` lists them',
  });
}

/** The whole name of a removed LRP counts before the beginning of another name. Text is the name of a task. */
async function findName(cli: Cli, target: Target): Promise<Target | string> {
  const { name } = target;
  const found = await findLrp(cli, name).then(
    ({ desired }): ProcessGuid | SkepError => desired.guid,
    (error: unknown) => {
      if (error instanceof SkepError && (isNotFound(error) || error.code === 'InvalidRequest')) return error;
      throw error;
    },
  );
  if (found === name || (await hasStored(cli, { lrp: [name] }))) return target;
  if (typeof found === 'string') return { ...target, name: found };
  if (target.index === undefined && (await hasStored(cli, { task: [name] }, false))) return name;
  throw found;
}

async function findCell({ client, signal }: Cli, name: string): Promise<CellId> {
  const { rows, lost = [] } = await client.call('listCells', {}, { signal });
  const known = [...rows.map(({ presence }) => presence.cellId), ...lost.map(({ cellId }) => cellId)];
  return resolveName('cell', name, known, nearest) as CellId;
}

const instancesOn = ({ client, signal }: Cli, cell: string | undefined): Promise<ActualLrp[]> =>
  allPages((after) => client.call('listInstances', { query: { cell, after } }, { signal }));

async function instancesOf(cli: Cli, target: Target, { follow }: TargetFlags): Promise<ActualLrp[]> {
  const { name, index } = target;
  const all = (await listInstances(cli, name)).filter((lrp) => lrp.presence === 'ORDINARY');
  const found = all.filter((lrp) => index === undefined || lrp.index === index);
  if (index === undefined || found.length > 0 || follow === true) return found;
  return (await hasStored(cli, { lrp: [textOf(target)] })) ? [] : noSuchInstance(name, index, all);
}
