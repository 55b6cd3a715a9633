/** The routes that create, read and end one task. */
import { z } from 'zod';
import { maxInstances, processGuidSchema, taskGuidSchema } from '../../model/ids.ts';
import { taskSchema, taskSpecSchema } from '../../model/task.ts';
import { likeChangeSchema } from '../../model/task-like.ts';
import { paths } from '../paths.ts';

const params = z.object({ guid: taskGuidSchema });
const written = z.object({ revision: z.number() });

export const taskRoutes = {
  /** Creates a task. See the [field reference](lrps-and-tasks.md). */
  desireTask: {
    ...paths.desireTask,
    body: taskSpecSchema,
    response: z.object({ revision: z.number(), task: taskSchema }),
  },
  /** Creates a task with a service's current image, environment, secrets, mounts, networks and limits. */
  desireTaskLike: {
    ...paths.desireTaskLike,
    params: z.object({ guid: processGuidSchema }),
    body: z.strictObject({
      /** Task name. Defaults to the service name, `-run-` and a random suffix. */
      guid: taskGuidSchema.optional(),
      /** The instance whose definition and volumes to use. Defaults to the first running instance. */
      index: z.number().int().min(0).max(maxInstances).optional(),
      /** Task field overrides. Lists are merged with the service's, and `null` removes a field. */
      change: likeChangeSchema.optional(),
      /** Allows the service's own command or a database server, even though two processes would write to one volume. */
      allowSecondCopy: z.boolean().optional(),
      /** Allows the task to bypass a sidecar that routes the service's traffic, such as a VPN. */
      allowBypass: z.boolean().optional(),
    }),
    response: z.object({ revision: z.number(), task: taskSchema, notes: z.array(z.string()) }),
  },
  /** Returns a task and its result. */
  getTask: { ...paths.getTask, params, response: taskSchema },
  /** Cancels a pending or running task and marks it as failed. */
  cancelTask: { ...paths.cancelTask, params, response: written },
  /** Deletes a finished task and its result. */
  deleteTask: { ...paths.deleteTask, params, response: written },
} as const;
