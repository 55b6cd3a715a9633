/** The files that a Compose service's containers write outside their mounts. They stay on the host. */
import { isComposeService } from './compose-service.ts';
import type { DesiredLrp } from './desired-lrp.ts';

/** A rehearsal's data is disposable. */
export const keepsFiles = (lrp: DesiredLrp): boolean => lrp.rehearsal === undefined && isComposeService(lrp);
