/** Programs such as RabbitMQ store their data under their hostname, so Skep records that name with the data. */

import { z } from 'zod';
import { hostNamePattern } from './container-network.ts';

export const hostnameSchema = z.string().max(64).regex(hostNamePattern);

/** Limits the size of a volume record. Further instances use their default hostname, which is stable too. */
export const hostnamesMax = 64;

export const recordedHostnameSchema = z.object({
  /** Service name. In a volume or backup, it has no application prefix. */
  service: z.string().max(256),
  /** Instance index. */
  index: z.number().int().min(0),
  /** The instance's hostname. */
  name: hostnameSchema,
});
export type RecordedHostname = Readonly<z.infer<typeof recordedHostnameSchema>>;

export const hostnamesSchema = z.array(recordedHostnameSchema);
