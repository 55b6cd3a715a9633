/** What a cell answers when a server asks how many connections its instances have, and where they listen. */
import { z } from 'zod';

export const connectionsAnswerSchema = z.object({
  /** Open TCP connections, by instance guid. It lacks instances that the kernel cannot tell from their host. */
  instances: z.record(z.string(), z.number().int().min(0)),
});
export type ConnectionsAnswer = Readonly<z.infer<typeof connectionsAnswerSchema>>;

export const listeningAnswerSchema = z.object({
  /** Where programs of a container listen for TCP: `8080`, or `127.0.0.1:8080`. Absent: the cell cannot see it. */
  listens: z.array(z.string().max(32)).max(4_096).optional(),
});

/** What an edge host answers: how many requests of routes each LRP works on, by their age. */
export const openRequestsSchema = z.object({
  open: z.array(z.object({ guid: z.string(), ageMs: z.number().min(0), count: z.number().int().min(1) })),
});
export type OpenRequests = Readonly<z.infer<typeof openRequestsSchema>>;
