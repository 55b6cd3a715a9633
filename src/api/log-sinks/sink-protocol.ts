/** What servers and cells say to each other about sinks. */
import { z } from 'zod';
import { sinkSchema, sinksMax } from '../../model/sink.ts';

/** What is sealed. */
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

/** A part of the welcome. The list with the highest epoch and revision counts. */
export const sinkListSchema = z.object({
  epoch: z.number(),
  revision: z.number(),
  list: z.array(cellSinkSchema),
});
export type SinkList = z.infer<typeof sinkListSchema>;

/** The target of a sink. A cell keeps it only in memory. */
export const sinkRequest = {
  params: cellSinkSchema.pick({ name: true, id: true, version: true }),
  result: sinkTargetSchema,
};

/** The cell sends one line to the target, and answers with one frame. */
export const sinkTestRequest = z.object({
  kind: z.literal('sinkTest'),
  target: sinkTargetSchema,
  text: z.string(),
});
export type SinkTest = Omit<z.infer<typeof sinkTestRequest>, 'kind'>;

const reason = z.string().max(500);
export const sinkTestAnswerSchema = z.object({ tookMs: z.number(), failure: reason.optional() });

/** How a sink fares on one cell. Times are by the clock of the cell. */
export const sinkProgressSchema = z.object({
  /** How long ago the oldest line was written that still waits. Less than 10 s counts as 0. */
  behindMs: z.number(),
  /** `isLasting`: for a minute or more. */
  failure: z.object({ since: z.number(), isLasting: z.boolean(), reason }).optional(),
  /** Lines that Loki has refused for good, with the time and the reason of the last ones. */
  refused: z.object({ count: z.number(), at: z.number(), reason }).optional(),
  /** Logs of containers of which the cell deleted lines before it could send them, and when it last did. */
  deleted: z.object({ count: z.number(), at: z.number() }).optional(),
  /** Why lines may come twice: the position cannot be saved, or was damaged. */
  note: reason.optional(),
});
export type SinkProgress = z.infer<typeof sinkProgressSchema>;

/** It has no answer. Only servers that have `sinks` in their welcome get it, because others disconnect. */
export const sinkReportSchema = z.object({
  type: z.literal('sinks'),
  sinks: z
    .array(sinkProgressSchema.extend({ id: z.string().max(64), version: z.number() }))
    .max(10 * sinksMax),
});
export type SinkReport = z.infer<typeof sinkReportSchema>;
