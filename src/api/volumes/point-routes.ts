/** The endpoint that lists an application's restore points. */
import { z } from 'zod';
import { applicationNameSchema } from '../../model/application.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { hostPointSchema } from '../../model/restore-point.ts';
import { paths } from '../paths.ts';

const appPointSchema = hostPointSchema.omit({ application: true, damage: true }).extend({
  /** The host that stores it. */
  cellId: cellIdSchema,
  /** The application's volumes that have data, but are not in this point. */
  lacks: z.array(z.string()),
  /** Why it cannot be restored. */
  problem: z.string().optional(),
});
export type AppPoint = Readonly<z.infer<typeof appPointSchema>>;

const pointListSchema = z.object({
  /** Newest first. */
  points: z.array(appPointSchema),
  /** The hosts that are down or did not respond. They may have more points. */
  silent: z.array(z.object({ cellId: cellIdSchema, why: z.string() })),
});
export type PointList = Readonly<z.infer<typeof pointListSchema>>;

export const pointRoutes = {
  /** Asks the hosts for the restore points that they keep of an application. */
  listRestorePoints: {
    ...paths.listRestorePoints,
    params: z.object({ name: applicationNameSchema }),
    response: pointListSchema,
  },
} as const;
