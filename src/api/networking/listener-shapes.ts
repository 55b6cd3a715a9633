/** The query for which processes listen on given host ports, and its response. */
import { z } from 'zod';
import { wantedAddressSchema } from '../../model/public-address.ts';
import { protocolSchema } from '../../model/service.ts';

const port = z.number().int().min(1).max(65_535);

export const wantedPortSchema = z.object({
  port,
  protocol: protocolSchema,
  /** True if the port is needed only on 127.0.0.1, so listeners on other addresses do not conflict. */
  hostOnly: z.boolean().optional(),
});
export type WantedPort = Readonly<z.infer<typeof wantedPortSchema>>;

/** Ports that the cell itself reserves for published ports are reported as free. */
export const listenersAnswerSchema = z.object({
  taken: z
    .array(
      z.object({
        port,
        protocol: protocolSchema,
        /** For example, `nginx (pid 812)`. Empty if unknown. */
        program: z.string().max(200),
        /** True if a Docker Swarm service publishes the port. */
        isSwarm: z.boolean().optional(),
      }),
    )
    .max(64),
  /** `true` if the host has a public IPv6 address. */
  hasIpv6: z.boolean().optional(),
});
export type ListenersAnswer = Readonly<z.infer<typeof listenersAnswerSchema>>;

/** Checks that a server runs on a cell before allocating a port or address. */
export const useQuestions = [
  /** Lists the host's processes that listen on these ports. The response is one frame. */
  z.object({ kind: z.literal('listeners'), ports: z.array(wantedPortSchema).max(64) }),
  /** Asks why the host cannot take a new public address. */
  z.object({ kind: z.literal('address'), wanted: wantedAddressSchema }),
] as const;
