/** The context shared by an agent's components: settings, log, clock, metrics and certificates. */
import type { HostProblemSource } from '../agent/host.ts';
import type { MetricRegistry } from '../base/core/metric-registry.ts';
import type { Log } from '../base/log.ts';
import type { systemClock } from '../base/node/system-clock.ts';
import type { systemRng } from '../base/node/system-rng.ts';
import type { AgentConfig } from './core/agent-config.ts';
import type { HostCertificates } from './host-certificates.ts';

/** The context available before the agent has its certificates. */
export interface BaseContext {
  readonly config: AgentConfig;
  readonly log: Log;
  readonly clock: typeof systemClock;
  readonly rng: typeof systemRng;
  readonly version: string;
  readonly metrics: MetricRegistry;
  /** The host's current problems, such as a full disk. */
  readonly lacks: HostProblemSource;
}

export interface AgentContext extends BaseContext {
  /** The host's certificates. Undefined if TLS is disabled. */
  readonly certificates: HostCertificates | undefined;
  /** Undefined if the cluster has no mesh. */
  readonly mesh?: {
    readonly range: string;
    /** Calls the listener with the other servers' addresses whenever a server reports them. */
    onServers(listener: (servers: readonly string[]) => void): void;
  };
}
