/** The question to a cell which programs of its host listen on some ports, and the answer. */
import { z } from 'zod';
import { wantedAddressSchema } from '../../model/public-address.ts';
import { protocolSchema } from '../../model/service.ts';

const port = z.number().int().min(1).max(65_535);

export const wantedPortSchema = z.object({
  port,
  protocol: protocolSchema,
  /** `true`: it is wanted only at 127.0.0.1, so programs at other addresses do not matter. */
  hostOnly: z.boolean().optional(),
});
export type WantedPort = Readonly<z.infer<typeof wantedPortSchema>>;

/** Ports that the cell holds for published ports are free. */
export const listenersAnswerSchema = z.object({
  taken: z
    .array(
      z.object({
        port,
        protocol: protocolSchema,
        /** Such as `nginx (pid 812)`. Empty: nobody can tell. */
        program: z.string().max(200),
        /** `true`: a service of Docker Swarm publishes it. */
        isSwarm: z.boolean().optional(),
      }),
    )
    .max(64),
  /** `true` if the host has a public IPv6 address. */
  hasIpv6: z.boolean().optional(),
});
export type ListenersAnswer = Readonly<z.infer<typeof listenersAnswerSchema>>;

/** What a server asks a cell before it gives out a port or an address. */
export const useQuestions = [
  /** One frame about the programs of the host that listen on these ports. */
  z.object({ kind: z.literal('listeners'), ports: z.array(wantedPortSchema).max(64) }),
  /** Asks why the host cannot take a new public address. */
  z.object({ kind: z.literal('address'), wanted: wantedAddressSchema }),
] as const;
