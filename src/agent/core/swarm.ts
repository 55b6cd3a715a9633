/** The resources that Docker Swarm uses on a host shared with Skep. */
import type { ListenersAnswer, WantedPort } from '../../api/networking/listener-shapes.ts';

export interface SwarmPort {
  readonly port: number;
  readonly protocol: string;
  readonly service: string;
}

/**
 * A node that is locked, joining or in an error state is still a member.
 * @param state the engine's `LocalNodeState`
 */
export const isInSwarm = (state: string | undefined): boolean => Boolean(state) && state !== 'inactive';

const stepMb = 64;

/** Rounds up and ignores small decreases, because each new value causes a write to the store. */
export function steadyMb(bytes: number, lastMb: number): number {
  const mb = Math.ceil(bytes / 2 ** 20 / stepMb) * stepMb;
  return mb > 0 && mb < lastMb && lastMb - mb <= Math.max(stepMb, lastMb / 10) ? lastMb : mb;
}

/** Prefers the Swarm service's name, because the listening process is just Docker. */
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
