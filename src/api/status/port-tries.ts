/** Requests that make hosts probe each other's ports. */
import { z } from 'zod';
import { protocolSchema } from '../../model/service.ts';

export const triesMax = 512;

const portTrySchema = z.object({
  address: z.string().max(253),
  port: z.number().int().min(1).max(65_535),
  protocol: protocolSchema,
});
export type PortTry = Readonly<z.infer<typeof portTrySchema>>;

export const portQuestions = [
  /** One frame with the connection error for each probe. The error is '' on success and for UDP. */
  z.object({ kind: z.literal('tryPorts'), tries: z.array(portTrySchema).max(triesMax) }),
  /** One frame with the probes that recently arrived at ports without a listener. */
  z.object({ kind: z.literal('arrivedTries') }),
] as const;

export const tryProblemsSchema = z.array(z.string().max(500)).max(triesMax);

/** `address` is the probing host's address. */
const arrivedTrySchema = portTrySchema.extend({ ageMs: z.number() });
export type ArrivedTry = Readonly<z.infer<typeof arrivedTrySchema>>;
export const arrivedTriesSchema = z.array(arrivedTrySchema);
