/** A log sink: a syslog or Loki server to which each cell forwards the logs of some or all applications. */
import { z } from 'zod';
import { guidSchema } from './ids.ts';

export const sinksMax = 10;

/** The sink's URL, tenant and CA are encrypted and stored in a separate record. */
export const sinkSchema = z.object({
  v: z.literal(1),
  name: guidSchema,
  /** The key for each host's saved log positions. Changes if the sink is removed and added again. */
  id: z.string().regex(/^[\w-]{1,64}$/),
  /** Incremented when the sink is replaced, so that hosts refetch the URL. */
  version: z.number().int(),
  kind: z.enum(['syslog', 'loki']),
  /** The address, without its token or password. */
  shown: z.string(),
  /** Empty means all applications. */
  applications: z.array(z.string()),
  /** Logs are forwarded from this time on. Unchanged when the sink is replaced. */
  addedAt: z.number(),
  addedBy: z.string(),
});
export type Sink = z.infer<typeof sinkSchema>;
