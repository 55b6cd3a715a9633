/**
 * The roster lists every known cell with its zone and time of loss. The storm guard uses only this record, so a new
 * leader reaches the same decisions.
 */
import { z } from 'zod';
import { defaults } from './defaults.ts';
import { type CellId, cellIdSchema, type Millis } from './ids.ts';
import { rejoinGraceMs } from './restored.ts';

const memberSchema = z.object({
  zone: z.string(),
  /** Its placement tags, retained in case the cell is lost. Omitted if there are none, and by older releases. */
  tags: z.array(z.string()).optional(),
  /** Its Skep version. A leader of 0.5.0 drops this. */
  version: z.string().optional(),
  /** When the brain first saw that the cell was lost. Omitted while it is online. */
  lostAt: z.number().optional(),
  /**
   * When it reconnected during a storm. It stays part of the storm for a few more seconds, so that other cells can
   * reconnect too.
   */
  backAt: z.number().optional(),
  /** When the brain started waiting for it after a restore, or 0 if no brain has checked yet. */
  awaitedSince: z.number().optional(),
  /**
   * The host no longer counts towards a mass failure: it failed alone, an operator confirmed the loss, or it was
   * drained first. The entry remains for the list of lost hosts.
   */
  settled: z.boolean().optional(),
});

export const rosterSchema = z.object({ v: z.literal(1), cells: z.record(cellIdSchema, memberSchema) });
export type Roster = Readonly<z.infer<typeof rosterSchema>>;
export type RosterMember = Readonly<z.infer<typeof memberSchema>>;

/** An offline cell, and when it was lost. */
export interface LostCell {
  readonly cellId: CellId;
  readonly zone: string;
  readonly lostAt: number;
  /** The host has not connected since the restore at `lostAt`. */
  readonly isUnheard?: boolean;
}

/** Whether the brain is still waiting for the cell after a restore, and so does not replace its instances. */
export const isAwaited = ({ awaitedSince, backAt, settled }: RosterMember): boolean =>
  awaitedSince !== undefined && backAt === undefined && settled !== true;

/**
 * Whether the cell is still within its grace period after a restore. Until that ends, operators are not prompted to
 * give it up.
 */
export const hasTimeToReturn = ({ awaitedSince }: RosterMember, now: Millis): boolean =>
  awaitedSince !== undefined && (awaitedSince === 0 || now - awaitedSince <= rejoinGraceMs);

/** Sorted by name. Cells that were drained first, or came back, do not count as lost. */
export function lostCellsOf(roster: Roster | undefined): LostCell[] {
  return Object.entries(roster?.cells ?? {})
    .flatMap(([name, { zone, lostAt, backAt, awaitedSince }]) => {
      if (lostAt === undefined || backAt !== undefined) return [];
      const cell = { cellId: name as CellId, zone, lostAt };
      return [awaitedSince === undefined ? cell : { ...cell, isUnheard: true }];
    })
    .sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
}

/** A group of cells in one zone that were lost together. */
export interface Storm {
  readonly zone: string;
  readonly lost: readonly CellId[];
  /** The number of cells in the zone before the loss. */
  readonly ofCells: number;
}

interface Loss {
  readonly cellId: CellId;
  readonly lostAt: number;
  readonly isBack: boolean;
}

/**
 * Returns the current storms by zone. In a storm, more than half of a zone's cells, and at least three, were lost
 * within a minute and are still offline. A cell that just reconnected counts toward this but is not in `lost`. Earlier
 * losses are ignored, as are cells that no brain has checked since a restore.
 */
export function stormsOf(roster: Roster | undefined): Storm[] {
  const zones = new Map<string, { present: number; losses: Loss[] }>();
  for (const [cellId, member] of Object.entries(roster?.cells ?? {})) {
    const { zone, lostAt, backAt, awaitedSince, settled } = member;
    if (settled === true || awaitedSince === 0) continue;
    const members = zones.get(zone) ?? { present: 0, losses: [] };
    zones.set(zone, members);
    if (lostAt === undefined) members.present += 1;
    else members.losses.push({ cellId: cellId as CellId, lostAt, isBack: backAt !== undefined });
  }
  return [...zones]
    .flatMap(([zone, { present, losses }]) => stormOf(zone, present, losses))
    .sort((a, b) => (a.zone < b.zone ? -1 : 1));
}

function stormOf(zone: string, present: number, losses: readonly Loss[]): Storm[] {
  const byTime = [...losses].sort((a, b) => a.lostAt - b.lostAt || (a.cellId < b.cellId ? -1 : 1));
  const lost = new Set<CellId>();
  let ofCells = 0;
  let end = 0;
  byTime.forEach(({ lostAt }, start) => {
    while ((byTime[end]?.lostAt ?? Infinity) - lostAt <= defaults.stormWindowMs) end += 1;
    const count = end - start;
    const members = present + byTime.length - start;
    if (count < defaults.stormMinCells || count * 2 <= members) return;
    ofCells = Math.max(ofCells, members);
    for (const { cellId, isBack } of byTime.slice(start, end)) if (!isBack) lost.add(cellId);
  });
  return lost.size === 0 ? [] : [{ zone, lost: [...lost], ofCells }];
}
