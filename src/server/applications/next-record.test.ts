import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { applicationLimits } from '../../model/application-names.ts';
import { previousRevision } from '../../model/previous-revision.ts';
import { toolAnnotation } from '../../model/tool.ts';

test('deployments for tasks neither become the rollback target nor push it out of the history', async () => {
  const world = await ApplicationWorld.begin();
  const web = buildService('web', { image: 'web:2' });
  await world.up(buildShop([buildService('web')]));
  await world.up(buildShop([web]));

  for (let run = 0; run <= applicationLimits.revisions; run++) {
    const tool = buildService('tool', { image: `tool:${run}`, instances: 0, annotation: toolAnnotation });
    const { history } = await world.up({ spec: buildShop([web, tool]), only: ['tool'] });
    expect(previousRevision(history)?.number).toBe(1);
  }

  expect(previousRevision((await world.up(buildShop([web]))).history)?.number).toBe(1);
  const { history } = await world.up(buildShop([buildService('web', { image: 'web:3' })]));
  expect(previousRevision(history)?.number).toBe(2);
});
