/** A way out of a problem, in answers. */
import { z } from 'zod';

export const waysSchema = z
  .array(
    z.object({
      text: z.string(),
      /** The words after `skep`. Absent: no command of Skep does it, or a value must be chosen. */
      command: z.array(z.string()).readonly().optional(),
      /** What the fix discards. A fix without this field can still have a cost, such as downtime. */
      loses: z.string().optional(),
      /** `true`: the command only shows more. */
      onlyReads: z.boolean().optional(),
    }),
  )
  .readonly();
