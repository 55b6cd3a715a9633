/**
 * Ids and which characters they may have. Each is a type of its own, so that nobody passes a cell's id as the name of
 * an LRP. Ids become parts of store keys, so they hold only characters that need no escaping.
 */
import { z } from 'zod';

const spelled = /^[a-zA-Z0-9_-]+$/;
const maxIdLength = 128;

/** As in Diego, for the names of LRPs and tasks. */
export const guidSchema = z
  .string()
  .min(1, 'must not be empty')
  .max(maxIdLength, `must be at most ${maxIdLength} characters`)
  .regex(spelled, 'may only contain letters, digits, "_" and "-"');

const hostLikeRule =
  'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit';

/** Host names may hold dots, so cell ids may too. */
export const cellIdSchema = z
  .string()
  .min(1, 'must not be empty')
  .max(maxIdLength, `must be at most ${maxIdLength} characters`)
  .regex(/^[a-zA-Z0-9][a-zA-Z0-9._-]*$/, hostLikeRule)
  .brand<'CellId'>();

export const processGuidSchema = guidSchema.brand<'ProcessGuid'>();
export const taskGuidSchema = guidSchema.brand<'TaskGuid'>();
export const instanceGuidSchema = guidSchema.brand<'InstanceGuid'>();
export const domainNameSchema = z
  .string()
  .min(1, 'must not be empty')
  .max(maxIdLength)
  .regex(/^[a-zA-Z0-9][a-zA-Z0-9._-]*$/, hostLikeRule);

export type CellId = z.infer<typeof cellIdSchema>;
export type ProcessGuid = z.infer<typeof processGuidSchema>;
export type TaskGuid = z.infer<typeof taskGuidSchema>;
export type InstanceGuid = z.infer<typeof instanceGuidSchema>;

/** Milliseconds since 1970. */
export type Millis = number;

export { instanceName, maxInstances } from './instance-name.ts';
