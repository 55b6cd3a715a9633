/** The routes that create, read and end one task. */
import { z } from 'zod';
import { maxInstances, processGuidSchema, taskGuidSchema } from '../../model/ids.ts';
import { taskSchema, taskSpecSchema } from '../../model/task.ts';
import { likeChangeSchema } from '../../model/task-like.ts';
import { paths } from '../paths.ts';

const params = z.object({ guid: taskGuidSchema });
const written = z.object({ revision: z.number() });

export const taskRoutes = {
  /** Creates a task. Its fields: [LRPs and tasks](lrps-and-tasks.md). */
  desireTask: {
    ...paths.desireTask,
    body: taskSpecSchema,
    response: z.object({ revision: z.number(), task: taskSchema }),
  },
  /** Creates a task with the image, environment, secrets, mounts, networks and limits that the LRP has now. */
  desireTaskLike: {
    ...paths.desireTaskLike,
    params: z.object({ guid: processGuidSchema }),
    body: z.strictObject({
      /** Name of the task. Absent: that of the LRP, `-run-` and random letters. */
      guid: taskGuidSchema.optional(),
      /** The instance whose definition and volumes it gets. Absent: the first one that runs. */
      index: z.number().int().min(0).max(maxInstances).optional(),
      /** Fields of a task. Lists are merged with those of the LRP, and null removes a field. */
      change: likeChangeSchema.optional(),
      /** `true`: the command may be the LRP's own or a database server, although both then write to a volume. */
      allowSecondCopy: z.boolean().optional(),
      /** `true`: it may run although the LRP has a sidecar that can route its traffic, such as a VPN. A task has no sidecars. */
      allowBypass: z.boolean().optional(),
    }),
    response: z.object({ revision: z.number(), task: taskSchema, notes: z.array(z.string()) }),
  },
  /** Everything about one task, with its result. */
  getTask: { ...paths.getTask, params, response: taskSchema },
  /** Ends a task that waits or runs. It counts as failed. */
  cancelTask: { ...paths.cancelTask, params, response: written },
  /** Removes a task that has ended, with its result. */
  deleteTask: { ...paths.deleteTask, params, response: written },
} as const;
