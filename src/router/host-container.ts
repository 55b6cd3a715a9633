/** Picks the container fields that the rules depend on, so other changes do not trigger a rebuild. */
import type { HostContainer } from './core/service-elements.ts';
import type { LocalContainer, Newcomer } from './ports.ts';

export const asHostContainer = (
  {
    instanceGuid,
    mac,
    isStarting,
    exposed,
    behindPublished,
    egress,
    isSealed,
    mayReach,
  }: Newcomer & Pick<LocalContainer, 'isStarting' | 'behindPublished'>,
  address: string,
  bridge: string | undefined,
  namePort: number | undefined,
): HostContainer => ({
  instanceGuid,
  bridge,
  address,
  mac,
  isStarting,
  namePort,
  exposed,
  behindPublished,
  egress,
  isSealed,
  mayReach,
});
