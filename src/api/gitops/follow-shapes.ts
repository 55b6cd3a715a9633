/** What the API answers about followed repositories. No answer holds a private key or a token. */
import { z } from 'zod';
import { followSchema, headSchema } from '../../model/follow.ts';

export const followViewSchema = followSchema
  .omit({ v: true, turn: true, restoredAt: true, approval: true, baseline: true, head: true, ca: true })
  .extend({
    head: headSchema.omit({ digest: true }).optional(),
    /** `true`: Skep asks the repository again when a change of the application has ended. */
    isBusy: z.boolean(),
    /** What somebody has changed since the last commit, such as `web: image (ann)`. It names no values. */
    byHand: z.array(z.string()),
  });
export type FollowView = z.infer<typeof followViewSchema>;
