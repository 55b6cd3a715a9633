/** Detects host resource problems from the readings of host/host-watch.ts. */
import type { HostProblem } from '../../model/host-problem.ts';

/** A directory that the agent or the engine writes to. */
export interface DiskLook {
  readonly path: string;
  /** Undefined if the kernel did not report it. */
  readonly space:
    | {
        readonly usedPercent?: number;
        readonly freeMb: number;
        readonly freeFiles: number;
        readonly files: number;
      }
    | undefined;
  /** The error code from a small test write, such as `ENOSPC`. Empty if it succeeded or was skipped. */
  readonly error: string;
  /** How long the write took, or has taken so far. */
  readonly writeMs: number;
  /** The engine keeps containers here. */
  readonly ofEngine?: boolean;
  /** It holds only volumes, so it needs no reserve for images or etcd. */
  readonly onlyVolumes?: boolean;
}

export interface HostLook {
  readonly disks: readonly DiskLook[];
  /** Undefined if too few file descriptors were left to count them. */
  readonly openFiles: number | undefined;
  readonly openFilesMax: number;
  readonly memory: { readonly availableMb: number; readonly totalMb: number } | undefined;
  /** Why the log cannot be written. Absent when it can. */
  readonly log?: { readonly path: string; readonly reason: string } | undefined;
}

/** A single image or etcd log segment can use most of this. */
const freeMbMin = 256;
/** Twice Raft's one-second election timeout, so that a merely busy machine is not reported. */
const slowMs = 2_000;

export function findHostProblems({ disks, openFiles, openFilesMax, memory, log }: HostLook): HostProblem[] {
  const problems = disks.flatMap((disk) => {
    const found = diskProblems(disk);
    return disk.ofEngine === true ? found.map((problem) => ({ ...problem, ofEngine: true })) : found;
  });
  if (log !== undefined) problems.push({ code: 'log.lost', ...log });
  if (openFiles === undefined || openFiles > openFilesMax * 0.9)
    problems.push({ code: 'files.open', figure: openFilesMax });
  if (memory !== undefined && memory.availableMb < memory.totalMb * 0.03)
    problems.push({ code: 'memory.low', figure: roughly(memory.availableMb) });
  return problems;
}

function diskProblems({ path, space, error, writeMs, onlyVolumes }: DiskLook): HostProblem[] {
  const hasNoFile = space !== undefined && space.files > 0 && space.freeFiles === 0;
  if (hasNoFile) return [{ code: 'disk.files', path }];
  if (error === 'ENOSPC' || error === 'EDQUOT') return [{ code: 'disk.full', path, figure: 0 }];
  if (error === 'EROFS') return [{ code: 'disk.readonly', path }];
  if (error !== '') return [{ code: 'disk.failing', path, reason: error }];
  const problems: HostProblem[] = [];
  if (space !== undefined && space.freeMb < (onlyVolumes ? 1 : freeMbMin))
    problems.push({ code: 'disk.full', path, figure: roughly(space.freeMb) });
  if (writeMs >= slowMs) problems.push(slowDisk(path, writeMs));
  return problems;
}

/** Whether the disk with the containers is full. */
export function lacksRoom(problems: readonly HostProblem[]): boolean {
  return problems.some(
    ({ code, ofEngine }) => ofEngine === true && (code === 'disk.full' || code === 'disk.files'),
  );
}

/** Unused images are removed before the status warning at 85%. */
const fillingPercent = 80;

export const isEngineDiskFilling = ({ disks }: HostLook): boolean =>
  disks.some(({ ofEngine, space }) => ofEngine === true && (space?.usedPercent ?? 0) >= fillingPercent);

export const isEngineDiskFull = (problems: readonly HostProblem[]): boolean =>
  problems.some(({ code, ofEngine }) => code === 'disk.full' && ofEngine === true);

/** @param ms how long a small write took, or has taken so far */
export function slowDisk(path: string, ms: number): HostProblem {
  return { code: 'disk.slow', path, figure: roughly(ms / 1_000) };
}

/** Rounds down to a power of two, so that small changes are not reported. */
const roughly = (figure: number): number => (figure < 1 ? 0 : 2 ** Math.floor(Math.log2(figure)));
