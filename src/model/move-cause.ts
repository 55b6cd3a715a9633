/**
 * Why the brain or an operator stops, moves or starts something. Records and the event log hold the cause for programs,
 * and the phrase of `moveText` for people and for older releases.
 */
import { z } from 'zod';
import type { CellId } from './ids.ts';

/** The phrase for each code. */
const phrases = {
  /** An operator asked for it. */
  asked: ({ by }) => `${by} asked to stop it`,
  /** An older release wrote only the phrase. */
  told: ({ said }) => said ?? '',
  scaled: ({ count }) => `scaled to ${count}`,
  removed: () => 'the LRP was removed',
  unknown: () => 'there is no such LRP',
  missing: () => 'the index has no instance',
  /** Instance `by` of `priority` needs the room. */
  preempted: ({ by, priority }) => `makes room for ${by}, which has priority ${priority}`,
  replaced: ({ cellId }) => `its replacement runs on ${cellId}`,
  crashed: ({ count }) => `restart after crash ${count}`,

  'cell-lost': ({ cellId }) => lostText(cellId),
  /** Only in events of older releases. */
  'cell-lost-in-drain': ({ cellId }) => `cell ${cellId} was lost while it was being drained`,
  'cell-back': ({ cellId }) => `cell ${cellId} came back before a replacement ran`,
  'cell-back-drained': ({ cellId }) => `cell ${cellId} came back and is being drained`,
  'cell-back-drained-unstarted': ({ cellId }) =>
    `cell ${cellId} came back and is being drained; the instance never ran there`,
  'cells-fit': ({ count }) => (count === 1 ? '1 cell fits' : `${count} cells fit`),
  bound: ({ cellId }) => `whether it belongs to cell ${cellId} has changed`,
  'cell-unfit': ({ cellId }) => `cell ${cellId} does not fit it any more`,
  'cell-forgotten': ({ cellId }) => `cell ${cellId} was forgotten`,
  'not-started': ({ cellId, minutes }) => `cell ${cellId} did not start it within ${minutes} minutes`,
  'not-stopped': ({ cellId, minutes }) => `cell ${cellId} did not stop it within ${minutes} minutes`,

  drained: ({ cellId }) => `cell ${cellId} is being drained`,
  'drained-by-force': ({ cellId }) => `cell ${cellId} is being drained by force`,
  'drain-deadline': ({ cellId }) => `the drain of ${cellId} reached its deadline`,
  stays: ({ cellId }) => `it can stay on cell ${cellId}, because no replacement runs yet`,
  empty: () => 'no instance and no task is left on it',
  rebooted: () => 'its host is back from the reboot',

  'volume-held': ({ volume, said }) => `nothing may mount volume ${volume} now: ${said}`,
  'volume-moved': ({ volume, to }) =>
    `volume ${volume} ${to === undefined ? 'was removed' : `is on ${to} now`}`,

  rebalanced: ({ from, to }) => `it moves from ${from} to ${to}, so that the cells are evenly used`,
  restarted: ({ by }) => `${by} asked to restart it`,
  updated: ({ definition }) => `it is replaced by definition ${definition}`,
  returned: ({ definition }) => `the LRP returns to definition ${definition}`,
  'not-replaced': () => 'nothing replaces it after all',
  'gives-way': () => 'its replacement needs its place',
  renewed: ({ count, of }) => `${count} of ${of} are new`,

  'moves-left': ({ count, of }) => `${count} of ${of} moves are left`,

  'task-expired': () => 'not started within time limit',
  'task-late': ({ minutes }) => `it did not end within ${minutes} minutes`,
  /** `said` is the step that its cell reported last. */
  'task-limit': ({ said }) =>
    `it reached its time limit${said === undefined ? '' : `, last seen at ${said}`}`,
  'task-cell-lost': ({ cellId }) => `cell ${cellId} was lost before it started the task`,
  'task-cell-drained': ({ cellId }) => `cell ${cellId} is being drained and had not started the task`,
  'task-lost': () => 'cell disappeared before completion',
  'task-drained': () => 'cell was drained before completion',
  'task-kept': () => 'it was kept long enough after its completion',
  'task-unresolved': () => 'whoever was resolving it did not delete it',

  forgotten: () => 'it was removed and nothing of it is left',
} satisfies Record<string, (cause: Fields) => string>;
export type MoveCode = keyof typeof phrases;

const fields = {
  cellId: z.string().optional(),
  from: z.string().optional(),
  to: z.string().optional(),
  by: z.string().optional(),
  priority: z.number().optional(),
  count: z.number().int().optional(),
  of: z.number().int().optional(),
  minutes: z.number().int().optional(),
  /** The number of the definition that runs next. */
  definition: z.number().int().optional(),
  said: z.string().optional(),
  volume: z.string().optional(),
  /** No replacement runs yet. */
  isUnreplaced: z.boolean().optional(),
  /** Its cell is lost too. Empty when the record names no cell. */
  lostCell: z.string().optional(),
};
type Fields = Readonly<z.infer<z.ZodObject<typeof fields>>>;

/** The code is one of `MoveCode`, or a code of a later release. */
export const moveCauseSchema = z.object({ code: z.string(), ...fields });

/** A cause that this release can write. */
export type MoveCause = Fields & { readonly code: MoveCode };

export function moveText(cause: MoveCause): string {
  const phrase = (phrases[cause.code] as (cause: Fields) => string)(cause);
  const unreplaced = cause.isUnreplaced === true ? '; no replacement runs yet' : '';
  return phrase + unreplaced + (cause.lostCell === undefined ? '' : `; ${lostText(cause.lostCell)}`);
}

/** Adds that its cell is lost too, so nobody can tell it to stop. */
export const andLost = (cause: MoveCause, cellId: CellId | undefined): MoveCause => ({
  ...cause,
  lostCell: cellId ?? '',
});

const lostText = (cellId: string | undefined): string =>
  cellId === undefined || cellId === '' ? 'it names no cell' : `cell ${cellId} is lost`;
