/** The questions with which a server lets hosts try each other's ports. */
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
  /** One frame that says for each try why no connection was made. It is '' when one was made, and for UDP. */
  z.object({ kind: z.literal('tryPorts'), tries: z.array(portTrySchema).max(triesMax) }),
  /** One frame with the tries that have arrived lately at ports on which nobody listens. */
  z.object({ kind: z.literal('arrivedTries') }),
] as const;

export const tryProblemsSchema = z.array(z.string().max(500)).max(triesMax);

/** `address` is that of the host that tried. */
const arrivedTrySchema = portTrySchema.extend({ ageMs: z.number() });
export type ArrivedTry = Readonly<z.infer<typeof arrivedTrySchema>>;
export const arrivedTriesSchema = z.array(arrivedTrySchema);
