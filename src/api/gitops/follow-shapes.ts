/** Response schemas for Git deployments. Responses never include private keys or tokens. */
import { z } from 'zod';
import { followSchema, headSchema } from '../../model/follow.ts';

export const followViewSchema = followSchema
  .omit({ v: true, turn: true, restoredAt: true, approval: true, baseline: true, head: true, ca: true })
  .extend({
    head: headSchema.omit({ digest: true }).optional(),
    /** True if Skep is waiting for a change to the application to finish before polling the repository again. */
    isBusy: z.boolean(),
    /** Manual changes since the last commit, such as `web: image (ann)`. Values are not included. */
    byHand: z.array(z.string()),
  });
export type FollowView = z.infer<typeof followViewSchema>;
