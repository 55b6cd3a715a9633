/** The parts of a cell that sinks use. */
import type { CellParts } from '../cell-parts.ts';
import type { LogStore } from '../logs/log-store.ts';

export interface SinkHost extends Pick<CellParts, 'clock' | 'rng' | 'log' | 'signal'> {
  readonly config: Pick<CellParts['config'], 'cellId'>;
  readonly links: Pick<CellParts['links'], 'onSinks' | 'request' | 'tellSinks'>;
  readonly logs?: LogStore | undefined;
}
