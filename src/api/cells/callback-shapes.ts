/** What a server tells the cell that is to send the callback of a task, and what the cell answers. */
import { z } from 'zod';
import { taskSpecSchema } from '../../model/task.ts';

/** What decides where the container of a task may connect to. The cell may be one that never had the task. */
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

/** One round. Only cells that know the word `callbacks` get it. */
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
