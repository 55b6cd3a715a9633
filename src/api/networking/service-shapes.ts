/** Response schemas for service networking. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { listedServiceSchema } from './service-list.ts';

export const serviceViewSchema = z.object({
  ...listedServiceSchema.shape,
  /** Desired number of instances. */
  wanted: z.number().int(),
  /** Open TCP connections to ready instances. Omitted if not requested or if a host did not respond. */
  connections: z.number().int().optional(),
});
export type ServiceView = Readonly<z.infer<typeof serviceViewSchema>>;

export const serviceQueryShape = {
  /** Filters by application. */
  domain: z.string().optional(),
  /** Filters by service. */
  guid: z.string().optional(),
  /** Includes open connection counts. */
  connections: z.stringbool().default(false),
  /** Includes the hosts that have not applied these services' ports and access rules. */
  lacks: z.stringbool().default(false),
};

export const serviceTraceSchema = z.object({
  /** The service that the name resolves to, if any. */
  service: serviceViewSchema.optional(),
  /** The steps from the name to the instances. A connection fails at the first step that is not `ok`. */
  steps: z.array(
    z.object({
      ok: z.boolean(),
      text: z.string(),
      /** A suggested fix. */
      hint: z.string().optional(),
    }),
  ),
  /** Hosts whose rules are older than the list of services. */
  lateCells: z.array(cellIdSchema),
});
export type ServiceTrace = Readonly<z.infer<typeof serviceTraceSchema>>;
export type TraceStep = ServiceTrace['steps'][number];
