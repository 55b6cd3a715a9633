/** The process that `skep exec` starts. With `processFollows`, it is sent as the stream's first message. */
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
