/** Builds the containers of a Compose project named `shop`, for tests of the hand-back. */
import type { OriginalContainer } from '../../../src/model/migration.ts';

export const buildOriginal = (
  service: string,
  fields: Partial<OriginalContainer> = {},
): OriginalContainer => ({
  id: `id-${service}`,
  name: `shop-${service}-1`,
  service,
  imageId: 'sha256:1',
  restart: 'always',
  maxRetries: 0,
  shouldRun: true,
  needsHealthy: [],
  mounts: [],
  ...fields,
});
