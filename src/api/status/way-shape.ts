/** The response schema for a problem's suggested fixes. */
import { z } from 'zod';

export const waysSchema = z
  .array(
    z.object({
      text: z.string(),
      /** The arguments to `skep`. Omitted if the fix has no command or requires choosing a value. */
      command: z.array(z.string()).readonly().optional(),
      /** What the fix discards. A fix without this field can still have a cost, such as downtime. */
      loses: z.string().optional(),
      /** True if the command is read-only. */
      onlyReads: z.boolean().optional(),
    }),
  )
  .readonly();
