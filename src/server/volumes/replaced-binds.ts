/** A volume that replaces a bind mount must never hide the data that a host already has at that path. */

import { SkepError } from '../../base/core/errors.ts';
import { shellWord, someOf } from '../../base/core/text.ts';
import type { Revision } from '../../model/application-record.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostDirectoriesOf, volumeOf } from '../../store/core/volumes.ts';
import { askCells, toEach } from '../ask-cell.ts';
import { awayCells } from '../away-cells.ts';
import type { ApiContext } from '../context.ts';

const askDeadlineMs = 10_000;

/** @param empty volumes that the user wants to start empty regardless */
export async function refuseHiddenHostData(
  context: ApiContext,
  { name: domain, volumes }: Revision,
  empty: readonly string[] | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { state } = context.replica;
  const fresh = volumes.flatMap(({ name, hostPath }) => {
    const { isNew } = volumeOf(state, { domain, name }) ?? { isNew: true };
    return hostPath !== undefined && isNew && !empty?.includes(name) ? { name, hostPath } : [];
  });
  if (fresh.length === 0) return;

  const questions = toEach(state.cells.keys(), { paths: fresh.map(({ hostPath }) => hostPath) });
  const { answers, silent } = await askCells(context, 'usedPaths', questions, signal, askDeadlineMs);
  const unchecked = [...silent, ...awayCells(state)].map(({ cellId }) => cellId);

  for (const { name, hostPath } of fresh) {
    const volume = volumeText({ domain, name });
    const hosts = answers.flatMap(({ cellId, answer }) =>
      answer.includes(hostPath) || writerOf(state, cellId, hostPath) ? cellId : [],
    );
    const orEmpty = `To start with an empty volume instead: skep up --empty ${name}`;
    if (hosts.length > 0)
      throw new SkepError(
        'ResourceExists',
        `${hostPath} is already in use on ${someOf(hosts, 5)}, and the new volume ${volume} would hide its data`,
        {
          hint: `stop whatever writes to the directory, then run 'skep volume import ${volume} --host ${hosts.length === 1 ? hosts[0] : 'HOST'} --host-path ${shellWord(hostPath)}' as an admin. ${orEmpty}`,
        },
      );
    if (unchecked.length > 0)
      throw new SkepError(
        'InvalidStateTransition',
        `could not check whether ${hostPath} contains data on ${someOf(unchecked, 5)}`,
        {
          hint: `try again when every host is up. ${orEmpty}`,
        },
      );
  }
}

/** Returns the hosts on which one of the paths has files. */
export async function findHostFiles(
  context: ApiContext,
  paths: string[],
  hosts: readonly string[],
  signal: AbortSignal,
) {
  const questions = toEach(hosts as CellId[], { paths });
  const { answers, silent } = await askCells(context, 'usedPaths', questions, signal, askDeadlineMs);
  const cells = answers.flatMap(({ cellId, answer }) => (answer.length > 0 ? cellId : []));
  return { cells, isSure: silent.length + awayCells(context.replica.state).length === 0 };
}

/** A service on the host that can write to the directory. */
function writerOf(state: ClusterState, cellId: CellId, path: string): string | undefined {
  const running = [...(state.claimsByCell.get(cellId)?.values() ?? [])].flatMap(
    ({ record }) => lrpOf(state, record.value) ?? [],
  );
  return running.find((lrp) =>
    hostDirectoriesOf(state, lrp).some(
      ({ source, readOnly }) =>
        !readOnly && source !== '/' && (isWithin(source, path) || isWithin(path, source)),
    ),
  )?.guid;
}

export function refuseHostImport(state: ClusterState, cellId: CellId, path: string): void {
  const writer = writerOf(state, cellId, path);
  if (writer === undefined) return;
  throw new SkepError(
    'ResourceConflict',
    `${writer} is writing to ${path} on ${cellId}, so the copy would be incomplete`,
    {
      hint: `stop the service first: skep stop ${writer}`,
    },
  );
}
