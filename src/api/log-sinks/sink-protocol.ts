/** Messages between servers and cells about log sinks. */
import { z } from 'zod';
import { sinkSchema, sinksMax } from '../../model/sink.ts';

/** The part of a sink that is stored encrypted. */
export const sinkTargetSchema = z.object({
  url: z.string(),
  tenant: z.string().optional(),
  /** A private CA, as PEM. */
  ca: z.string().optional(),
});
export type SinkTarget = z.infer<typeof sinkTargetSchema>;

const cellSinkSchema = sinkSchema.pick({
  name: true,
  id: true,
  version: true,
  applications: true,
  addedAt: true,
});
export type CellSink = z.infer<typeof cellSinkSchema>;

/** Sent in the welcome message. The list with the highest epoch and revision wins. */
export const sinkListSchema = z.object({
  epoch: z.number(),
  revision: z.number(),
  list: z.array(cellSinkSchema),
});
export type SinkList = z.infer<typeof sinkListSchema>;

/** Fetches a sink's target. Hosts keep it only in memory. */
export const sinkRequest = {
  params: cellSinkSchema.pick({ name: true, id: true, version: true }),
  result: sinkTargetSchema,
};

/** Asks a host to send a test line to the target. The response is one frame. */
export const sinkTestRequest = z.object({
  kind: z.literal('sinkTest'),
  target: sinkTargetSchema,
  text: z.string(),
});
export type SinkTest = Omit<z.infer<typeof sinkTestRequest>, 'kind'>;

const reason = z.string().max(500);
export const sinkTestAnswerSchema = z.object({ tookMs: z.number(), failure: reason.optional() });

/** A sink's delivery status on one host. Times use the host's clock. */
export const sinkProgressSchema = z.object({
  /** Age of the oldest unsent line. Reported as 0 if under 10 s. */
  behindMs: z.number(),
  /** `isLasting` is true once the failure has lasted a minute. */
  failure: z.object({ since: z.number(), isLasting: z.boolean(), reason }).optional(),
  /** Lines that Loki permanently rejected, with the latest time and reason. */
  refused: z.object({ count: z.number(), at: z.number(), reason }).optional(),
  /** Number of container logs that had lines deleted before they were sent, and when that last happened. */
  deleted: z.object({ count: z.number(), at: z.number() }).optional(),
  /** Why lines may be duplicated: the position cannot be saved or was corrupt. */
  note: reason.optional(),
});
export type SinkProgress = z.infer<typeof sinkProgressSchema>;

/** Has no response. Sent only to servers that advertise `sinks` in their welcome, because others would disconnect. */
export const sinkReportSchema = z.object({
  type: z.literal('sinks'),
  sinks: z
    .array(sinkProgressSchema.extend({ id: z.string().max(64), version: z.number() }))
    .max(10 * sinksMax),
});
export type SinkReport = z.infer<typeof sinkReportSchema>;
