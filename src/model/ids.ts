/**
 * ID schemas. Each ID is a branded type, so a cell ID cannot be passed as an LRP name. IDs become part of store keys,
 * so they only allow characters that need no escaping.
 */
import { z } from 'zod';

const spelled = /^[a-zA-Z0-9_-]+$/;
const maxIdLength = 128;

/** LRP and task names, with the same rules as in Diego. */
export const guidSchema = z
  .string()
  .min(1, 'must not be empty')
  .max(maxIdLength, `must be at most ${maxIdLength} characters`)
  .regex(spelled, 'may only contain letters, digits, "_" and "-"');

const hostLikeRule =
  'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit';

/** Allows dots, because hostnames can contain them. */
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
