/** Routes for log sinks. Responses never include a sink's URL. */

import { z } from 'zod';
import { domainNameSchema, guidSchema } from '../../model/ids.ts';
import { sinkSchema } from '../../model/sink.ts';
import { paths } from '../paths.ts';
import { sinkProgressSchema, sinkTestAnswerSchema } from './sink-protocol.ts';

const params = z.object({ name: guidSchema });
const written = z.object({ revision: z.number() });

const sinkCellSchema = sinkProgressSchema.partial().extend({
  cellId: z.string(),
  /**
   * `older`: the host's release does not support sinks. `unknown`: the host is down or has not reported to this server
   * yet.
   */
  state: z.enum(['ok', 'behind', 'failing', 'unknown']),
});
export type SinkCell = z.infer<typeof sinkCellSchema>;

const shownSinkSchema = sinkSchema.omit({ v: true, id: true, version: true });
const sinkViewSchema = shownSinkSchema.extend({
  /** The worst state across all hosts. */
  state: sinkCellSchema.shape.state,
  cells: z.array(sinkCellSchema),
});
export type SinkView = z.infer<typeof sinkViewSchema>;

export const sinkRoutes = {
  /** Lists log sinks and each host's delivery progress. */
  listSinks: { ...paths.listSinks, response: z.object({ sinks: z.array(sinkViewSchema) }) },
  /** Adds a sink for new log lines, without testing it. `name` defaults to the sink's type. */
  addSink: {
    ...paths.addSink,
    body: z.strictObject({
      /** Name of the sink. */
      name: guidSchema.optional(),
      /** Destination URL, including any credentials. */
      url: z.string().max(4_096),
      /** Sent to Loki as `X-Scope-OrgID`. */
      tenant: z
        .string()
        .regex(/^[\w!.*'()-]{1,150}$/, "must be at most 150 letters, digits and ! - _ . * ' ( )")
        .optional(),
      /** A private CA, as PEM. */
      ca: z.string().max(65_536).optional(),
      /** Limits logs to these applications. Empty for all. */
      applications: z.array(domainNameSchema).max(100).default([]),
      /** Replaces the sink with the same name, resuming from its position. */
      replace: z.boolean().default(false),
    }),
    /** `notes` has information for the user about the successful change. */
    response: written.extend({ sink: shownSinkSchema, notes: z.array(z.string()) }),
  },
  /** Sends a test line from each host, waiting up to 15 s. `failure` is omitted on success. */
  testSink: {
    ...paths.testSink,
    params,
    response: z.object({
      name: z.string(),
      cells: z.array(sinkTestAnswerSchema.partial().extend({ cellId: z.string() })),
    }),
  },
  /** Deletes a sink and its stored URL. */
  removeSink: { ...paths.removeSink, params, response: written },
} as const;
