/** What the rules need to know of a container. A change of anything else must not make them be worked out again. */
import type { HostContainer } from './core/service-elements.ts';
import type { LocalContainer, Newcomer } from './ports.ts';

export const asHostContainer = (
  {
    instanceGuid,
    mac,
    isStarting,
    exposed,
    egress,
    isSealed,
    mayReach,
  }: Newcomer & Pick<LocalContainer, 'isStarting'>,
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
  egress,
  isSealed,
  mayReach,
});
