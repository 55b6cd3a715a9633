/** The interface that a cell exposes to the rest of the agent. */
import type { CellPresence } from '../model/cell.ts';
import type { Assigned } from './core/assignments.ts';
import type { EngineStatus } from './engine.ts';
import type { LinkStatus, Links } from './links/links.ts';
import type { InstanceStage } from './workloads/instances.ts';

export interface CellStatus {
  readonly clusterId: string | undefined;
  readonly engine: EngineStatus;
  readonly registered: boolean;
  readonly links: readonly LinkStatus[];
  readonly instances: number;
  readonly instanceStates: Readonly<Record<InstanceStage, number>>;
  readonly tasks: number;
}

export interface Cell {
  /** Resolves when the signal has aborted and all work has ended. */
  readonly done: Promise<void>;
  status(): CellStatus;
  /** The cell's advertised presence and current assignments. */
  work(): { readonly presence: CellPresence | undefined; readonly assigned: Assigned };
  /** Undefined unless this host has used automatic failover. */
  readonly failover: { announceReboot(): Promise<void> } | undefined;
  readonly meet: Links['meet'];
  readonly request: Links['request'];
  /** Call after the cell's permission settings change, to notify the servers. */
  settingsChanged(): void;
  /** Call before an agent restart to keep the cell registered for `ttlMs`. */
  stayFor(ttlMs: number): Promise<void>;
}
