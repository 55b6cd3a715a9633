/** Decides which stopped container passes its files to an instance's next one. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { Container, ContainerIdentity } from './container.ts';

/** Whether both containers have the same role in the same instance index. */
export const isSameSlot = (a: ContainerIdentity, b: ContainerIdentity): boolean =>
  a.kind === b.kind && a.guid === b.guid && a.index === b.index && a.sidecar === b.sidecar;

/** The container that ran last, if it has exited and has the same definition. One that never started may be incomplete. */
export function predecessorOf(next: Container, all: readonly Container[]): Container | undefined {
  const endOf = ({ state, finishedAt, startedAt = 0 }: Container) =>
    state === 'exited' ? (finishedAt ?? startedAt) : Number.MAX_VALUE;
  const [last] = all
    .filter(({ identity, startedAt }) => isSameSlot(identity, next.identity) && startedAt !== undefined)
    .sort((a, b) => endOf(b) - endOf(a));
  return last?.state === 'exited' && last.identity.definition === next.identity.definition ? last : undefined;
}

/** As in Compose, a container is discarded by an update, a removal and scaling down, but not by a stop. */
export function mayReturn(
  { state, startedAt }: Container,
  actual: Pick<ActualLrp, 'retire'> | undefined,
): boolean {
  const { code = '', count = 0 } = actual?.retire?.cause ?? {};
  const isDiscarded = ['updated', 'returned', 'removed'].includes(code) || (code === 'scaled' && count > 0);
  return state === 'exited' && startedAt !== undefined && !isDiscarded;
}
