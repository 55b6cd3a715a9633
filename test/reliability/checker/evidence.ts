/**
 * The evidence from a finished run: requests and acknowledgements, store history and engine events. The parent
 * directory collects it, and the pure functions here check it.
 */

/** A change requested by a client. Changes to one name are sequential. Times are milliseconds since the epoch. */
export interface Write {
  readonly guid: string;
  /** The desired instance count, or undefined for a removal. Always 1 for a task. */
  readonly instances: number | undefined;
  readonly kind: 'lrp' | 'task';
  readonly askedAt: number;
  /** `unsure` means no response, or a response that leaves the outcome unknown. */
  readonly outcome: 'acknowledged' | 'refused' | 'unsure';
  /** The store revision in the response. */
  readonly revision?: number | undefined;
}

export interface StoreChange {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  /** When the first watch reported the change. */
  readonly seenAt: number;
}

/** Everything that was written to a store, from its first revision on. */
export interface StoreHistory {
  /** In order of revision. */
  readonly changes: readonly StoreChange[];
  /** Revisions on which two members disagreed, and ranges that no member reported. */
  readonly faults: readonly string[];
}

export interface EngineEvent {
  readonly host: string;
  readonly at: number;
  readonly action: 'start' | 'die';
  readonly containerId: string;
  readonly kind: 'lrp' | 'task';
  readonly guid: string;
  readonly index: number;
  readonly instanceGuid: string;
}

/** A period in which an injected fault may make a cell appear lost. `to` is undefined while it is ongoing. */
export interface Loss {
  readonly host: string;
  readonly from: number;
  readonly to: number | undefined;
  /** When a power cut was complete. All earlier containers had stopped by then, without any engine event. */
  readonly offAt?: number;
}

/** A container that was killed on purpose. */
export interface Kill {
  readonly containerId: string;
  readonly at: number;
}

export interface Evidence {
  readonly writes: readonly Write[];
  readonly history: StoreHistory;
  readonly events: readonly EngineEvent[];
  readonly losses: readonly Loss[];
  readonly kills: readonly Kill[];
}
