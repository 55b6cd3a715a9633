/** What Docker Swarm takes of a host that it shares with Skep. */
import type { ListenersAnswer, WantedPort } from '../../api/networking/listener-shapes.ts';

export interface SwarmPort {
  readonly port: number;
  readonly protocol: string;
  readonly service: string;
}

/**
 * A node that is locked, joins or has an error is a member too.
 * @param state `LocalNodeState` of the engine
 */
export const isInSwarm = (state: string | undefined): boolean => Boolean(state) && state !== 'inactive';

const stepMb = 64;

/** Rounds up, and follows downwards only in larger steps, because each new figure is a write to the store. */
export function steadyMb(bytes: number, lastMb: number): number {
  const mb = Math.ceil(bytes / 2 ** 20 / stepMb) * stepMb;
  return mb > 0 && mb < lastMb && lastMb - mb <= Math.max(stepMb, lastMb / 10) ? lastMb : mb;
}

/** Swarm comes first, because the program that listens for it is only Docker. */
export function takenBesideSwarm(
  wanted: readonly WantedPort[],
  swarm: readonly SwarmPort[],
  { taken, ...rest }: ListenersAnswer,
): ListenersAnswer {
  return {
    ...rest,
    taken: wanted.flatMap(({ port, protocol }) => {
      const isIt = (one: Omit<SwarmPort, 'service'>) => one.port === port && one.protocol === protocol;
      const service = swarm.find(isIt)?.service.slice(0, 128);
      if (service === undefined) return taken.find(isIt) ?? [];
      return { port, protocol, program: `the Swarm service ${service}`, isSwarm: true };
    }),
  };
}
