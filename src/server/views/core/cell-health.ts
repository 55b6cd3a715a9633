/** Determines a cell's health and the reason shown in its row. */

import { diskBadPercent, diskWarnPercent } from '../../../api/cells/host-inspection.ts';
import { andMore } from '../../../base/core/text.ts';
import type { CellPresence } from '../../../model/cell.ts';
import type { CellSpec } from '../../../model/cell-spec.ts';
import { noNewContainers } from '../../../model/new-containers.ts';
import { refusedReason, requestedBy } from '../../../wording/descriptions/host-status.ts';
import { hostProblemText } from '../../../wording/status/status-text.ts';
import { noAnswer, type RowHealth } from '../../../wording/workloads/row-health.ts';

export interface CellSituation {
  /** The cell's display state, one of those in view-columns.ts. */
  readonly state: string;
  readonly presence: CellPresence | undefined;
  readonly spec: CellSpec | undefined;
  /** Number of instances and tasks. */
  readonly work: number;
  /** A few of their names, if the cell is lost. */
  readonly ran: readonly string[];
  readonly refusedVersion?: string | undefined;
  /** Usage of the fullest disk, if known. */
  readonly diskPercent?: number | null | undefined;
}

export function cellHealth(cell: CellSituation): RowHealth {
  const [health, why] = verdictOf(cell);
  return { health, why, retryAt: null };
}

function verdictOf(cell: CellSituation): readonly [RowHealth['health'], string] {
  const { state, presence, spec, work, ran } = cell;
  const disk = cell.diskPercent ?? 0;
  if (cell.refusedVersion !== undefined) return ['bad', `${state}: ${refusedReason(cell.refusedVersion)}`];
  if (state === 'lost')
    return ['bad', ran.length === 0 ? noAnswer : `${noAnswer}; ran ${ranText(ran, work)}`];
  if (state === 'engine down') {
    const { name = 'the engine', reason } = presence?.engine ?? {};
    return ['bad', `${name} is not responding${reason === undefined ? '' : `: ${reason}`}`];
  }
  const full = noNewContainers(presence?.troubles);
  if (disk >= diskBadPercent) return ['bad', `disk ${Math.round(disk)}% full`];
  if (full !== undefined) return ['bad', full];
  if (state === 'draining') return ['warn', `draining; ${work} left`];
  if (disk >= diskWarnPercent) return ['warn', `disk ${Math.round(disk)}% full`];
  const [trouble] = presence?.troubles ?? [];
  if (trouble !== undefined) return ['warn', hostProblemText(trouble).what];
  const told = spec?.drain ?? spec?.cordon;
  if (told === undefined) return ['ok', ''];
  return ['idle', `${state} ${requestedBy(told)}`];
}

const ranText = (names: readonly string[], work: number): string =>
  names.join(', ') + andMore(work - names.length);
