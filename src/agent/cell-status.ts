/** A cell as the rest of its agent sees it. */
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
  /** What it offers, and what the servers have given it. */
  work(): { readonly presence: CellPresence | undefined; readonly assigned: Assigned };
  /** Undefined unless this host has used automatic failover. */
  readonly failover: { announceReboot(): Promise<void> } | undefined;
  readonly meet: Links['meet'];
  readonly request: Links['request'];
  /** Call this when what its settings allow has changed. It then tells the servers. */
  settingsChanged(): void;
  /** Call this before the agent restarts: the cell stays present for so long. */
  stayFor(ttlMs: number): Promise<void>;
}
