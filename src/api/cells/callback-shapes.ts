/** The request that asks a cell to send a task's callback, and the cell's response. */
import { z } from 'zod';
import { taskSpecSchema } from '../../model/task.ts';

/** The fields that determine what a task's container may connect to. The cell may never have run the task. */
export const reachSchema = z.object(
  taskSpecSchema.pick({
    guid: true,
    domain: true,
    service: true,
    networkMode: true,
    networks: true,
    innerNetworks: true,
    extraHosts: true,
    dns: true,
    dnsSearch: true,
    dnsOptions: true,
  }).shape,
);

/** One round of delivery. Sent only to cells with the `callbacks` capability. */
export const callbackRequestSchema = z.object({
  kind: z.literal('callback'),
  task: reachSchema,
  url: z.string(),
  body: z.string(),
});
export type CallbackRequest = z.infer<typeof callbackRequestSchema>;

export const callbackAnswerSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('answered'), status: z.number().int() }),
  z.object({ kind: z.literal('failed'), reason: z.string() }),
]);
export type CallbackAnswer = z.infer<typeof callbackAnswerSchema>;
