/** What `skep exec` starts. With `processFollows`, this is the first message of the stream. */
import { z } from 'zod';
import { envVarSchema } from '../../model/workload.ts';

export const execProcessSchema = z.strictObject({
  args: z.array(z.string()).min(1),
  env: z.array(envVarSchema).max(1_024).optional(),
  dir: z
    .string()
    .regex(/^\/[^\0]*$/)
    .optional(),
});
export type ExecProcess = z.infer<typeof execProcessSchema>;
