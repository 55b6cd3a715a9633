/** The terminal UI's port forwards. They use its server connection and stop when it leaves the cluster. */
import type { Clock } from '../base/clock.ts';
import { type Forward, forwardHost, startForward } from '../client/forward.ts';
import { allPages } from '../client/pages.ts';
import type { DesiredLrp } from '../model/desired-lrp.ts';
import type { ClusterConnection } from './connection.ts';
import { type ShownForward, wholeTarget } from './core/forwards/forward-pages.ts';
import type { ForwardRequest } from './core/page.ts';

interface Running extends ForwardRequest {
  readonly forward: Forward;
  readonly startedAt: number;
  readonly state: { trouble: string };
  readonly stop: AbortController;
}

export interface Forwards {
  /** Resolves with a message for the operator, or throws if the forward cannot start. */
  start(request: ForwardRequest): Promise<string>;
  stop(local: number): void;
  list(): readonly ShownForward[];
}

async function allLrps({ client }: ClusterConnection, signal: AbortSignal): Promise<DesiredLrp[]> {
  const rows = await allPages((after) => client.call('listLrps', { query: { after } }, { signal }));
  return rows.map(({ desired }) => desired);
}

export function createForwards(connection: ClusterConnection, clock: Clock, ends: AbortSignal): Forwards {
  const running = new Map<number, Running>();
  return {
    async start(typed) {
      const target = typed.task ? typed.target : wholeTarget(typed.target, await allLrps(connection, ends));
      const request = { ...typed, target };
      const stop = new AbortController();
      const state = { trouble: '' };
      const forward = await startForward({
        ...request,
        clients: () => [connection.client],
        clock,
        signal: AbortSignal.any([ends, stop.signal]),
        onState: ({ trouble }) => (state.trouble = trouble),
      });
      running.set(forward.local, { ...request, forward, startedAt: clock.now(), state, stop });
      const text = `forwarding from ${forwardHost}:${forward.local} to ${request.target}:${request.remote}`;
      return state.trouble === '' ? text : `${text}, but ${state.trouble}`;
    },
    stop(local) {
      running.get(local)?.stop.abort();
      running.delete(local);
    },
    list: () =>
      [...running].map(([local, { target, task, remote, forward, startedAt, state }]) => {
        const { instance, connections } = forward;
        return { target, task, local, remote, instance, connections, startedAt, trouble: state.trouble };
      }),
  };
}
