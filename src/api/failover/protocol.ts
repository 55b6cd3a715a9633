/** The messages that servers and hosts exchange about automatic failover. */
import { z } from 'zod';
import { failoverPairSchema } from '../../model/volume-failover.ts';
import { pairVerdicts, standbyVerdicts } from './verdicts.ts';

/**
 * Asks a quorum for a verdict on each failover pair that a host has saved. The response also includes any new pairs.
 */
export const renewPairsRequest = {
  params: z.object({ pairs: z.array(failoverPairSchema).max(10_000) }),
  result: z.array(z.object({ pair: failoverPairSchema, verdict: z.enum(pairVerdicts) })),
};

export const probeAskSchema = z.object({ action: z.literal('probe'), address: z.string() });

export const standbyAskSchema = z.object({
  action: z.literal('standby'),
  /** The copies of volumes that are mounted together. */
  copies: z.array(z.object({ pairId: z.string(), setId: z.string(), maxLossMs: z.number() })).min(1),
  /** Asks for consent to take over. Without it, the host only reports whether it is ready. */
  silentMs: z.number().optional(),
  /** The attempt during which the home has just failed to respond. */
  attempt: z.string().optional(),
});
export type StandbyAsk = z.infer<typeof standbyAskSchema>;

/** `unprobed`: the home's kernel does not respond to this host, so a dead agent would look like a dead host. */
export const standbyAnswerSchema = z.enum([...standbyVerdicts, 'unprobed']);
export type StandbyAnswer = z.infer<typeof standbyAnswerSchema>;

/** Asks a home whose Docker is down to block the containers of these pairs, if that is allowed. */
export const handoverAskSchema = z.object({
  action: z.literal('handover'),
  pairIds: z.array(z.string()).min(1),
  /** A person has asked for a takeover, so containers that are still running are fenced. */
  isTakeover: z.boolean(),
});
export type HandoverAsk = z.infer<typeof handoverAskSchema>;
