/** test/sim/volumes.test.ts has the cases with images. */
import { expect, test } from 'vitest';
import { fakeHostPaths } from '../../../test/kit/volumes/fake-volume-directories.ts';
import type { CellContext } from '../cell-context.ts';
import { prepareStart } from './prepare.ts';

test.each([
  ['/srv/there', false, undefined],
  ['/srv/missing', true, undefined],
  ['/srv/missing', false, 'does not exist'],
  ['/srv/link', false, '/opt/other, which the application is not allowed to mount'],
  ['/opt/other', false, 'allowFolders'],
])('validates host directory %s (created on start: %s)', async (source, isMade, text) => {
  const cell = { engine: { isAwayAfter: async () => false } } as unknown as CellContext;
  const paths = fakeHostPaths({ writable: ['/srv'] }, new Map([['/srv/link', '/opt/other']]));
  const hostPaths = [{ source, isMade, readOnly: false }];
  const grants = { domain: 'shop', application: 'shop', granted: ['/srv'], revoked: [] };
  const { signal } = new AbortController();
  const { failure } = await prepareStart(
    cell,
    { paths, volumes: { records: [], discards: [] } },
    { kind: 'prepare', images: [], hostPaths, grants },
    signal,
  );
  expect(failure).toEqual(text && expect.stringContaining(text));
});
