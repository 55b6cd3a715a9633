/**
 * What a host lacks now: a code with metrics, which its agent reports. agent/core/host-problems.ts has the rules, and
 * api/status/status-text.ts the words.
 */
import { z } from 'zod';

export const hostProblemCodes = [
  /** `figure`: MiB that are free, 0 when nothing can be written. */
  'disk.full',
  /** There is space, but no file can be created. */
  'disk.files',
  'disk.readonly',
  /** `reason`: what the kernel reports. */
  'disk.failing',
  /** `figure`: how many seconds a small write took. */
  'disk.slow',
  /** The agent cannot write its own log. */
  'log.lost',
  /** The cell cannot store the logs of its containers. `reason`: why. */
  'logs.unsaved',
  /** The command after a backup has failed when the agent had died. `reason`: its LRP. */
  'backup.after',
  /** `figure`: how many files the agent may open. */
  'files.open',
  /** `figure`: MiB that are available. */
  'memory.low',
  /** This host has no service addresses. `reason`: why. */
  'network.off',
  /** Names of services are not found here, or not always. `reason`: why. */
  'network.names',
  /** A published port belongs to another program. `figure`: the port. `reason`: the program. */
  'network.port',
  /** The same for a port that routes need. */
  'network.route-port',
  /** HAProxy does not serve all routes as they are. `reason`: why. */
  'network.proxy',
  /** An instance started before this host had service addresses. `reason`: its LRP. */
  'network.restart',
  /** Somebody has flushed the firewall rules of Docker, so it can make no network and publish no port. */
  'network.docker',
  /** The host does not have the address of its settings. `reason`: that address. */
  'network.address',
  /** The engine has bound the ports of an instance to an earlier address of this host. `reason`: its LRP. */
  'network.old-address',
  /** The agent cannot change its rules in ufw or firewalld. `reason`: why. */
  'network.firewall-rules',
] as const;
export type HostProblemCode = (typeof hostProblemCodes)[number];

/** The `reason` of `network.route-port` when no program listens, and the kernel has given the port to a connection. */
export const outgoingConnection = 'an outgoing connection';

export const hostProblemSchema = z.object({
  /** One of `hostProblemCodes`. A host with a later release may report others. */
  code: z.string().min(1).max(64),
  /** The directory or file that it is about. */
  path: z.string().max(4_096).optional(),
  /** The kernel's error code, such as `EIO`. */
  reason: z.string().max(256).optional(),
  /** Rounded, so that small changes do not change the record. */
  figure: z.number().min(0).optional(),
  /** The engine keeps containers on this disk; absent: it does not, or the agent is older. */
  ofEngine: z.boolean().optional(),
});
export type HostProblem = Readonly<z.infer<typeof hostProblemSchema>>;

/** It concerns services, routes, backups or stored logs, and keeps no server from its work. */
export const isOfCell = ({ code }: HostProblem): boolean =>
  code.startsWith('network.') || code === 'logs.unsaved' || code === 'backup.after';
