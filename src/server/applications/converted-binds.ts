/** After `bindsAsVolumes`, the directory and its volume can differ. The plan checks each switch between them. */

import type { ImportedPath } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord, someOf } from '../../base/core/text.ts';
import type { Revision } from '../../model/application-record.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { allMounts, volumeMounts, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { linkFinding } from '../volumes/linked-binds.ts';
import type { ServiceChange } from './compare-services.ts';
import type { PlanRequest } from './resolve-request.ts';
import { checkSharedBinds } from './shared-binds.ts';

/** The host lists every file in the directory. */
const askDeadlineMs = 40_000;

interface Conversion {
  readonly volume: Volume;
  readonly path: string;
}

interface Deployment {
  readonly current: Revision | undefined;
  readonly target: Revision;
  readonly services: readonly ServiceChange[];
}

/** The volumes of a revision that replace a bind mount and already have data. */
const conversionsIn = (state: ClusterState, revision: Revision | undefined): Conversion[] =>
  revision?.volumes.flatMap(({ name, hostPath: path }) => {
    const volume = volumeOf(state, { domain: revision.name, name });
    return path === undefined || volume === undefined || volume.isNew ? [] : { volume, path };
  }) ?? [];

const bindsPath = (lrp: ServiceChange['next'], path: string): boolean =>
  allMounts(lrp ?? {}).some((mount) => mount.kind === 'host' && isWithin(mount.source, path));

/** Returns warnings. Throws if a service would switch to a volume that lacks some of the directory's data. */
export async function checkConvertedBinds(
  context: ApiContext,
  { current, target, services }: Deployment,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<string[]> {
  const { state } = context.replica;
  const [before, after] = [conversionsIn(state, current), conversionsIn(state, target)];
  const isIn = (list: readonly Conversion[], path: string) => list.some((one) => one.path === path);

  const reverted = before.filter(
    ({ path }) => !isIn(after, path) && services.some(({ next }) => bindsPath(next, path)),
  );
  // After a failed deployment, the stored revision has the volume, but the service still has the bind mount.
  const switched = after
    .filter(
      ({ path }) =>
        !isIn(before, path) ||
        services.some((one) => bindsPath(one.before, path) && !bindsPath(one.next, path)),
    )
    .filter(({ volume }) => request.restored === undefined && !request.empty?.includes(volume.name));

  const shared = await checkSharedBinds(context, { current, target }, request, signal);
  const findings = (await Promise.all(switched.map((one) => inspect(context, one, target, signal)))).flat();
  // A rollback has no flag to override a refusal.
  const blocking = request.to === undefined ? findings.find(({ hint }) => hint !== undefined) : undefined;
  if (blocking) throw new SkepError('InvalidStateTransition', blocking.text, { hint: blocking.hint });
  return [...shared, ...reverted.map(revertWarning), ...findings.map(({ text }) => text)];
}

const revertWarning = ({ volume, path }: Conversion): string =>
  `${path} will be a bind mount again, and lacks everything that was written to volume ${volumeText(volume)}. To keep that data, stop the services and replace the directory's contents with this archive: skep volume export ${volumeText(volume)} >data.tar`;

/** Only a finding with a `hint` stops the deployment. */
interface Finding {
  readonly text: string;
  readonly hint?: string;
}

async function inspect(
  context: ApiContext,
  conversion: Conversion,
  target: Revision,
  signal: AbortSignal,
): Promise<Finding[]> {
  const { volume, path } = conversion;
  const { cells } = context.replica.state;
  const mounted = target.services
    .flatMap(({ lrp }) => volumeMounts(lrp))
    .flatMap((mount) => (mount.volume === volume.name && mount.subpath ? `${path}/${mount.subpath}` : []));
  const questions = toEach(cells.keys(), { path, set: volume.data, mounted });
  const { answers } = await askCells(context, 'importedPath', questions, signal, askDeadlineMs);

  const findings = answers.flatMap(({ cellId, answer }) => judge(conversion, cellId, answer) ?? []);
  const { home } = volume;
  if (home === undefined || answers.some(({ cellId }) => cellId === home)) return findings;

  const text = `could not check whether ${path} on ${home} has changed since it was imported`;
  return [...findings, { text, hint: `try again when ${home} responds. ${override(volume)}` }];
}

const override = ({ name }: Volume): string =>
  `To ignore the directory, add --empty ${name}. That flag never deletes a volume's existing data`;

function judge(
  { volume, path }: Conversion,
  host: CellId,
  { state, writers, readers = [], link }: ImportedPath,
): Finding | undefined {
  const name = volumeText(volume);
  const again = `'skep volume import ${name} --host ${host} --host-path ${shellWord(path)}'. ${override(volume)}`;
  if (link !== undefined) return linkFinding(link, path, host);
  if (writers.length > 0)
    return {
      text: `${someOf(writers, 3)} can still write to ${path} on ${host}, and volume ${name} would miss those writes`,
      hint: `stop the writer, then run ${again}`,
    };
  if (readers.length > 0)
    return {
      text: `${someOf(readers, 3)} mounts ${path} on ${host}, and would not see what is written to volume ${name}`,
      hint: `stop that container, or remove the path from bindsAsVolumes. ${override(volume)}`,
    };
  if (state === 'changed')
    return {
      text: `${path} on ${host} has changed since it was imported into volume ${name}`,
      hint: `import it again with ${again}`,
    };
  if (state === 'unknown')
    return {
      text: `${path} on ${host} contains data, and Skep cannot tell whether volume ${name} has all of it`,
    };
  return undefined;
}
