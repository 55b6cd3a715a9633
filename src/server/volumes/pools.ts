/** Reports on the hosts' storage pools, and chooses the snapshot that a nearly full one gives up. */
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import type { VolumeProblem } from '../../api/volumes/volume-routes.ts';
import { advice } from '../../base/core/advice.ts';
import { someLines } from '../../base/core/text.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { DataSet, Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import { poolFindings, poolSummary } from '../../wording/volumes/storage-pool.ts';
import { laterStateProblem } from './later-state.ts';
import { hasSet } from './targets.ts';

const notesMax = 5;
const prunedShownMs = 3_600_000;

export const poolProblems = ({ cells }: ClusterState): FoundProblem[] =>
  [...cells].flatMap(([host, { value }]) =>
    poolFindings(host, value.volumeDisk).map(({ code, severity, short, text, ways }) =>
      problem(code, {
        subject: host,
        severity,
        short: `${host} ${short}`,
        text: `${host}: ${text}`,
        ...advice(...ways),
      }),
    ),
  );

/** A pool's problems already include its usage. */
export function poolNotes({ cells }: ClusterState): readonly string[] {
  const notes = [...cells].flatMap(([host, { value }]) => {
    const summary = poolSummary(host, value.volumeDisk);
    return summary && poolFindings(host, value.volumeDisk).length === 0 ? `${host}: ${summary}` : [];
  });
  return someLines(notes.sort(), notesMax);
}

export function prunedProblems(volume: Volume, now: Millis): VolumeProblem[] {
  const { pruned } = volume;
  if (pruned === undefined || now - pruned.at >= prunedShownMs) return [];

  const text = `Skep deleted one or more of its rollback snapshots, because the storage pool on ${pruned.cellId} was nearly full`;
  const command = ['volume', 'show', volumeText(volume)];
  return [
    {
      severity: 'warning',
      text,
      ...advice({ text: 'list the remaining snapshots', command, onlyReads: true }),
    },
  ];
}

/** False while a job may activate a snapshot, or if one may be all that is left of the data. */
export function mayPrune(state: ClusterState, volume: Volume): boolean {
  const { job, home, data } = volume;
  const isIdle = job === undefined || job.kind === 'copy' || job.kind === 'backup' || job.kind === 'move';
  const isIntact = home !== undefined && hasSet(state, { cellId: home, id: data });
  return isIdle && isIntact && laterStateProblem(state, volume) === undefined;
}

export const oldestSnapshotOn = (
  state: ClusterState,
  host: CellId,
): { volume: Volume; set: DataSet } | undefined =>
  volumesOn(state, host)
    .filter((volume) => mayPrune(state, volume))
    .flatMap((volume) => volume.sets.map((set) => ({ volume, set })))
    .filter(({ set }) => set.kind === 'snapshot' && set.cellId === host)
    .sort((a, b) => a.set.at - b.set.at)[0];
