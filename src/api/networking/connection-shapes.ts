/** A cell's responses to queries about its instances' connections and listening ports. */
import { z } from 'zod';

export const connectionsAnswerSchema = z.object({
  /** Open TCP connections by instance GUID. Omits instances that the kernel cannot distinguish from their host. */
  instances: z.record(z.string(), z.number().int().min(0)),
});
export type ConnectionsAnswer = Readonly<z.infer<typeof connectionsAnswerSchema>>;

export const listeningAnswerSchema = z.object({
  /**
   * The container's listening TCP addresses, such as `8080` or `127.0.0.1:8080`. Omitted if the host cannot determine
   * them.
   */
  listens: z.array(z.string().max(32)).max(4_096).optional(),
});

/** An edge host's count of in-flight requests, by service and age. */
export const openRequestsSchema = z.object({
  open: z.array(z.object({ guid: z.string(), ageMs: z.number().min(0), count: z.number().int().min(1) })),
});
export type OpenRequests = Readonly<z.infer<typeof openRequestsSchema>>;
