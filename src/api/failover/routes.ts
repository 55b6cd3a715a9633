/** Endpoints for configuring automatic failover. */
import { z } from 'zod';
import { failoverSettingSchema } from '../../model/volume-failover.ts';
import { paths } from '../paths.ts';
import { volumeParams } from '../volumes/volume-routes.ts';

/** The named volume, and those that are mounted together with it. */
const volumes = z.array(z.string());

export const failoverRoutes = {
  /** Checks that failover can be enabled, and describes its costs and limits. */
  planFailover: {
    ...paths.planFailover,
    params: volumeParams,
    body: failoverSettingSchema,
    response: z.object({ volumes, notes: z.array(z.string()), warnings: z.array(z.string()) }),
  },
  /** Enables automatic failover, and a standby copy if needed. The volume's `failsOverTo` shows when it is protected. */
  setFailover: {
    ...paths.setFailover,
    params: volumeParams,
    body: failoverSettingSchema,
    response: z.object({ volumes }),
  },
  /** Disables automatic failover, and keeps the standby copy. */
  removeFailover: { ...paths.removeFailover, params: volumeParams, response: z.object({ volumes }) },
} as const;
