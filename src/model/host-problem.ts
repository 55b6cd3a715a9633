/**
 * Host problems, which the agent reports as a code with metrics. The rules are in agent/core/host-problems.ts and the
 * messages in wording/status/status-text.ts.
 */
import { z } from 'zod';

export const hostProblemCodes = [
  /** `figure`: free space in MiB, or 0 if nothing can be written. */
  'disk.full',
  /** There is space, but no file can be created. */
  'disk.files',
  'disk.readonly',
  /** The disk is failing. `reason` is the kernel's error. */
  'disk.failing',
  /** The disk is slow. `figure` is how many seconds a small write took. */
  'disk.slow',
  /** The agent cannot write its own log. */
  'log.lost',
  /** The host cannot store container logs. `reason` gives the cause. */
  'logs.unsaved',
  /** The post-backup command failed after an agent crash. `reason`: its LRP. */
  'backup.after',
  /** `figure`: how many files the agent may open. */
  'files.open',
  /** `figure`: available memory in MiB. */
  'memory.low',
  /** Service addresses are unavailable on this host. `reason` gives the cause. */
  'network.off',
  /** Service names do not resolve reliably on this host. `reason`: why. */
  'network.names',
  /** Another program is using a published port. `figure`: the port. `reason`: the program. */
  'network.port',
  /** The same for a port that routes need. */
  'network.route-port',
  /** HAProxy is not serving all routes as configured. `reason`: why. */
  'network.proxy',
  /** An instance started before this host had service addresses. `reason`: its LRP. */
  'network.restart',
  /** Docker's firewall rules were flushed, so it cannot create networks or publish ports. */
  'network.docker',
  /** The host does not have its configured address. `reason`: that address. */
  'network.address',
  /** An instance's ports are bound to a previous address of this host. `reason` is its LRP. */
  'network.old-address',
  /** The agent cannot change its ufw or firewalld rules. `reason` gives the cause. */
  'network.firewall-rules',
] as const;
export type HostProblemCode = (typeof hostProblemCodes)[number];

/** The `reason` for `network.route-port` when the port is held by an outgoing connection instead of a listener. */
export const outgoingConnection = 'an outgoing connection';

export const hostProblemSchema = z.object({
  /** One of `hostProblemCodes`. A host with a later release may report others. */
  code: z.string().min(1).max(64),
  /** The affected directory or file. */
  path: z.string().max(4_096).optional(),
  /** The kernel's error code, such as `EIO`. */
  reason: z.string().max(256).optional(),
  /** The measured value, rounded so that small changes do not rewrite the record. */
  figure: z.number().min(0).optional(),
  /** Whether the engine stores containers on this disk. */
  ofEngine: z.boolean().optional(),
});
export type HostProblem = Readonly<z.infer<typeof hostProblemSchema>>;

/** True for problems with services, routes, backups or stored logs, which do not affect the server role. */
export const isOfCell = ({ code }: HostProblem): boolean =>
  code.startsWith('network.') || code === 'logs.unsaved' || code === 'backup.after';
