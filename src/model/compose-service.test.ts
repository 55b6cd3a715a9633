import { expect, test } from 'vitest';
import { isComposeService } from './compose-service.ts';
import { type DesiredLrpInput, desiredLrpSpecSchema } from './desired-lrp.ts';

const isCompose = (fields: Partial<DesiredLrpInput>) =>
  isComposeService(
    desiredLrpSpecSchema.parse({ guid: 'web', image: 'web:1', dockerDefaults: {}, ...fields }),
  );

test('a Compose file keeps its rules with replicas or a pinned host', () => {
  expect(isCompose({})).toBe(true);
  expect(isCompose({ instances: 2 })).toBe(true);
  expect(isCompose({ placement: { constraints: ['node.hostname == a', 'node.labels.db == 1'] } })).toBe(true);
});

test('Swarm stacks and plain services do not get them', () => {
  expect(isCompose({ dockerDefaults: undefined })).toBe(false);
  expect(isCompose({ templates: true })).toBe(false);
  expect(isCompose({ placement: { constraints: ['node.role == manager'] } })).toBe(false);
  expect(isCompose({ placement: { maxPerCell: 1 } })).toBe(false);
  expect(isCompose({ placement: { spreadBy: 'rack' } })).toBe(false);
});
