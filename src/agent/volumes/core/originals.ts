/** Recognizes the Compose containers that an application was migrated from. */

import type { AssignedVolumes } from '../../../api/volumes/volume-protocol.ts';
import { isDataDirectory, isWithin } from '../../../model/host-mounts.ts';

interface ComposeContainer {
  readonly composeProject?: string | undefined;
  readonly composeService?: string | undefined;
}

/** Matches by service, so that a container that Compose has recreated counts too. */
export const isOriginal = ({ originals = [] }: AssignedVolumes, container: ComposeContainer): boolean =>
  originals.some(
    ({ project, services }) =>
      project === container.composeProject && services.includes(container.composeService ?? ''),
  );

/** Whether two writable bind mounts give access to the same data. Both paths must be resolved. */
export const sharesData = (a: string, b: string): boolean =>
  isDataDirectory(a) && isDataDirectory(b) && (isWithin(a, b) || isWithin(b, a));
