/** Checking an inactive copy against its fingerprint, and recording the result. */
import { z } from 'zod';
import { type DataSet, drawnIdSchema, type Volume } from '../../model/volume.ts';
import { fingerprintSchema } from '../../model/volume-fingerprint.ts';

export const scanTimeoutMs = 10 * 60_000;
/** Leaves a host time to report that its scan has timed out. */
export const checkTimeoutMs = scanTimeoutMs + 30_000;

export const checkAskSchema = z.object({
  action: z.literal('check'),
  volumeId: drawnIdSchema,
  setId: drawnIdSchema,
  expected: fingerprintSchema.optional(),
});
export type CheckAsk = z.infer<typeof checkAskSchema>;

/** Has the fingerprint if the copy passed, and otherwise the damage. */
export const copyCheckSchema = z.object({
  fingerprint: fingerprintSchema.optional(),
  damage: z.string().max(200).optional(),
});
export type CopyCheck = z.infer<typeof copyCheckSchema>;

export const addsFinding = (known: CopyCheck, { fingerprint, damage }: CopyCheck): boolean =>
  known.damage !== damage || (known.fingerprint === undefined && fingerprint !== undefined);

/** Never replaces a fingerprint. Returns the same object if the check adds nothing. */
export function withCheck(
  volume: Volume,
  { id, cellId }: Pick<DataSet, 'id' | 'cellId'>,
  check: CopyCheck,
): Volume {
  const set = volume.sets.find((set) => set.id === id && set.cellId === cellId);
  if (set === undefined || !addsFinding(set, check)) return volume;

  const checked = { ...set, fingerprint: set.fingerprint ?? check.fingerprint, damage: check.damage };
  return { ...volume, sets: volume.sets.map((candidate) => (candidate === set ? checked : candidate)) };
}

export const damageText = ({ cellId, damage }: DataSet): string =>
  `standby copy on ${cellId} is damaged: ${damage}`;
