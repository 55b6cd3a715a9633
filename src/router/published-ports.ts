/** Tracks all services' published ports on this host. Skep holds each port before forwarding it; see held-ports.ts. */
import type { ListenersAnswer, WantedPort } from '../api/networking/listener-shapes.ts';
import type { ListedService } from '../api/networking/service-list.ts';
import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import type { HostProblem } from '../model/host-problem.ts';
import { publishedKey } from './core/service-elements.ts';
import { type HeldPort, HeldPorts, type PortHolder, takenPorts } from './held-ports.ts';
import type { Kernel } from './kernel-port.ts';
import type { ServiceList } from './list.ts';

export interface PublishedPorts {
  /**
   * The ports (`tcp . 8080`) that the rules may forward. The set is replaced only when it changes. Undefined until Skep
   * has tried to hold them; the previous agent's rules apply until then.
   */
  readonly free: ReadonlySet<string> | undefined;
  readonly troubles: readonly HostProblem[];
  /** Returns which of these ports other programs are using. */
  taken(ports: readonly WantedPort[], options: { readonly signal: AbortSignal }): Promise<ListenersAnswer>;
  /** Schedules another check. */
  wake(): void;
  /** Resolves when the signal has aborted. */
  readonly done: Promise<void>;
}

export interface PublishedPortsOptions {
  readonly kernel: Pick<Kernel, 'listeners' | 'hasPublicIpv6'>;
  readonly holder: PortHolder;
  readonly list: ServiceList;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  onChange(): void;
}

const sweepMs = 30_000;

export function watchPublishedPorts(options: PublishedPortsOptions): PublishedPorts {
  const { kernel, list } = options;
  const held = new HeldPorts({ ...options, listeners: (how) => kernel.listeners(how) });
  let free: ReadonlySet<string> | undefined;
  let problems: readonly HostProblem[] = [];

  async function pass(): Promise<void> {
    if (list.current === undefined) return;
    const wanted = portsToHold(list.current.services.values());
    const taken = await held.hold([...wanted.values()]);
    const next = new Set([...wanted].flatMap(([key, one]) => (one.hostOnly || taken.has(key) ? [] : [key])));
    if (free !== undefined && isSame(free, next) && taken.size === problems.length) return;
    free = next;
    problems = [...taken].map(([key, reason]) => ({
      code: 'network.port',
      figure: wanted.get(key)?.port ?? 0,
      reason,
    }));
    options.onChange();
  }

  const loop = startLoop({
    ...options,
    name: 'published ports',
    everyMs: sweepMs,
    debounceMs: 5,
    maxDelayMs: 50,
    pass,
  });
  held.onRetry(() => loop.wake());
  return {
    get free() {
      return free;
    },
    get troubles() {
      return problems;
    },
    async taken(ports, how) {
      const [listeners, ours] = await Promise.all([kernel.listeners(how), held.keys(how)]);
      return {
        taken: takenPorts(ports, listeners, ours),
        ...(kernel.hasPublicIpv6?.() && { hasIpv6: true }),
      };
    },
    wake: () => loop.wake(),
    done: loop.done,
  };
}

/** If two services publish one port, all hosts choose the same one. */
function portsToHold(services: Iterable<ListedService>): Map<string, HeldPort> {
  const wanted = new Map<string, HeldPort & { readonly guid: string }>();
  for (const { guid, address, publish = [] } of services) {
    for (const port of publish) {
      const key = publishedKey(port);
      if ((wanted.get(key)?.guid ?? '~') < guid) continue;
      const service = { address, port: port.containerPort };
      const { hostPort, protocol, hostOnly = false } = port;
      wanted.set(key, { port: hostPort, protocol, hostOnly, service, guid });
    }
  }
  return wanted;
}

const isSame = (a: ReadonlySet<string>, b: ReadonlySet<string>): boolean =>
  a.size === b.size && [...a].every((one) => b.has(one));
