/** The cell's full context: the shared dependencies from cell-parts.ts, plus the components built on them. */

import type { CellParts } from './cell-parts.ts';
import type { CellSteps } from './steps/cell-steps.ts';
import type { AdoptedVolumes } from './volumes/adopted.ts';
import type { CellMounts } from './volumes/cell-mounts.ts';
import type { ImageVolumes } from './volumes/image-volumes.ts';
import type { RunNotes } from './workloads/run-notes.ts';

export interface CellContext extends CellParts {
  readonly mounts: CellMounts;
  readonly runs: RunNotes;
  readonly steps: CellSteps;
  readonly adopted: AdoptedVolumes;
  readonly imageVolumes: ImageVolumes;
}
