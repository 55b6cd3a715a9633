/**
 * Why the brain or an operator stops, moves or starts something. Records and events store both the machine-readable
 * cause and the `moveText` phrase, which is for users.
 */
import { z } from 'zod';
import type { CellId } from './ids.ts';

/** The phrase for each code. */
const phrases = {
  /** Requested by an operator. */
  asked: ({ by }) => `stop requested by ${by}`,
  /** An older release wrote only the phrase. */
  told: ({ said }) => said ?? '',
  scaled: ({ count }) => `scaled to ${count}`,
  removed: () => 'the service was removed',
  unknown: () => 'the service does not exist',
  missing: () => 'an instance is missing',
  /** Instance `by`, with priority `priority`, needs the capacity. */
  preempted: ({ by, priority }) => `preempted by ${by}, which has priority ${priority}`,
  replaced: ({ cellId }) => `its replacement is running on ${cellId}`,
  crashed: ({ count }) => `restart after crash ${count}`,

  'cell-lost': ({ cellId }) => lostText(cellId),
  /** Only in events of older releases. */
  'cell-lost-in-drain': ({ cellId }) => `host ${cellId} was lost while it was being drained`,
  'cell-back': ({ cellId }) => `host ${cellId} reconnected before a replacement instance started`,
  'cell-back-drained': ({ cellId }) => `host ${cellId} reconnected and is being drained`,
  'cell-back-drained-unstarted': ({ cellId }) =>
    `host ${cellId} reconnected and is being drained; the instance never ran there`,
  'cells-fit': ({ count }) => (count === 1 ? '1 host is eligible' : `${count} hosts are eligible`),
  bound: ({ cellId }) => `its assignment to host ${cellId} has changed`,
  'cell-unfit': ({ cellId }) => `host ${cellId} is no longer eligible`,
  'cell-forgotten': ({ cellId }) => `host ${cellId} was removed with 'skep host forget'`,
  'not-started': ({ cellId, minutes }) => `host ${cellId} did not start it within ${minutes} minutes`,
  'not-stopped': ({ cellId, minutes }) => `host ${cellId} did not stop it within ${minutes} minutes`,

  drained: ({ cellId }) => `host ${cellId} is being drained`,
  'drained-by-force': ({ cellId }) => `host ${cellId} is being forcibly drained`,
  'drain-deadline': ({ cellId }) => `timed out draining host ${cellId}`,
  stays: ({ cellId }) => `the instance can stay on host ${cellId}, because no replacement is running yet`,
  empty: () => 'no instances or tasks remain on the host',
  rebooted: () => 'the host has finished rebooting',

  'volume-held': ({ volume, said }) => `volume ${volume} is locked: ${said}`,
  'volume-moved': ({ volume, to }) =>
    `volume ${volume} ${to === undefined ? 'was removed' : `is now on ${to}`}`,

  rebalanced: ({ from, to }) => `moving from ${from} to ${to} to rebalance the hosts`,
  restarted: ({ by }) => `restart requested by ${by}`,
  updated: ({ definition }) => `updating to version ${definition}`,
  returned: ({ definition }) => `rolling back to version ${definition}`,
  'not-replaced': () => 'its replacement was cancelled',
  'gives-way': () => 'the instance must stop before its replacement can start',
  renewed: ({ count, of }) => `${count} of ${of} replaced`,

  'moves-left': ({ count, of }) => `${count} of ${of} moves remaining`,

  'task-expired': () => 'not started within time limit',
  'task-late': ({ minutes }) => `it did not finish within ${minutes} minutes`,
  /** `said` is the step that its cell reported last. */
  'task-limit': ({ said }) =>
    `it reached its time limit${said === undefined ? '' : `, last seen at ${said}`}`,
  'task-cell-lost': ({ cellId }) => `host ${cellId} was lost before it started the task`,
  'task-cell-drained': ({ cellId }) => `host ${cellId} is being drained and had not started the task`,
  'task-lost': () => 'cell disappeared before completion',
  'task-drained': () => 'cell was drained before completion',
  'task-kept': () => 'its retention period has expired',
  'task-unresolved': () => "the client collected the task's result but did not delete the task",

  forgotten: () => 'it was removed and has no instances left',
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
  /** No replacement is running yet. */
  isUnreplaced: z.boolean().optional(),
  /** Set if its host is also lost. Empty if the record has no host. */
  lostCell: z.string().optional(),
};
type Fields = Readonly<z.infer<z.ZodObject<typeof fields>>>;

/** The code is one of `MoveCode`, or a code of a later release. */
export const moveCauseSchema = z.object({ code: z.string(), ...fields });

/** A cause that this release can write. */
export type MoveCause = Fields & { readonly code: MoveCode };

export function moveText(cause: MoveCause): string {
  const phrase = (phrases[cause.code] as (cause: Fields) => string)(cause);
  const unreplaced = cause.isUnreplaced === true ? '; no replacement is running yet' : '';
  return phrase + unreplaced + (cause.lostCell === undefined ? '' : `; ${lostText(cause.lostCell)}`);
}

/** Adds that the instance's cell is lost, so no stop request can reach it. */
export const andLost = (cause: MoveCause, cellId: CellId | undefined): MoveCause => ({
  ...cause,
  lostCell: cellId ?? '',
});

const lostText = (cellId: string | undefined): string =>
  cellId === undefined || cellId === '' ? 'it is not assigned to a host' : `host ${cellId} is lost`;
