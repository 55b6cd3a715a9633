/** A sink: a syslog server or a Loki that gets the lines of all or some applications from each cell. */
import { z } from 'zod';
import { guidSchema } from './ids.ts';

export const sinksMax = 10;

/** Its URL, tenant and CA are sealed under another key of the store. */
export const sinkSchema = z.object({
  v: z.literal(1),
  name: guidSchema,
  /** Cells save their positions under it. A sink that is removed and added again gets another one. */
  id: z.string().regex(/^[\w-]{1,64}$/),
  /** It grows when the sink is replaced, so that cells fetch the URL again. */
  version: z.number().int(),
  kind: z.enum(['syslog', 'loki']),
  /** The address without token and password. */
  shown: z.string(),
  /** Empty: all. */
  applications: z.array(z.string()),
  /** It gets the lines from this time on. A replacement keeps it. */
  addedAt: z.number(),
  addedBy: z.string(),
});
export type Sink = z.infer<typeof sinkSchema>;
