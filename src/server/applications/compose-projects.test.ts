import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { startScenario } from '../../../test/kit/problems/scenario.ts';
import { featureFields } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import { prepareImport } from '../backups/volumes/archives.ts';
import { composeProjectHandlers as handlers } from './compose-projects.ts';

test.each([[['admin']], [['operator', 'console']]] as const)(
  '%j can neither read nor stop a Compose project',
  async (roles) => {
    const { context, signal, opened } = await startScenario({
      records: [{ cells: [buildCell('a', featureFields())] }],
    });
    const caller = { name: 'ann', actor: 'ann', roles, how: 'certificate', address: undefined } as const;
    const call = { actor: 'ann', caller, signal };
    const params = { id: 'a' as CellId, project: 'shop' };
    const query = { domain: 'shop', name: 'data', cell: 'a', project: 'shop', source: '/srv/data' };

    for (const request of [
      () => handlers.inspectComposeProject(context, { params }, call),
      () => handlers.setComposeContainers(context, { params, body: { containers: [] } }, call),
      () =>
        handlers.pushComposeImage(context, { params, body: { imageId: 'sha256:1', image: 'web:1' } }, call),
      () => prepareImport(context, query, caller, signal),
    ])
      await expect(request()).rejects.toThrow('not allowed to access containers that Skep does not manage');
    expect(opened).toEqual([]);
  },
);
