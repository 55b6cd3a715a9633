import { expect, test } from 'vitest';
import { isComposeService, mayStartSlowly } from './compose-service.ts';
import { type DesiredLrpInput, desiredLrpSpecSchema, desireLrp } from './desired-lrp.ts';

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

test('only a Compose service with writable data may take any time to start', () => {
  const data = { kind: 'volume', volume: 'data', path: '/data' } as const;
  const maySlowly = (fields: Partial<DesiredLrpInput>) => {
    const spec = { guid: 'db', image: 'db:1', dockerDefaults: {}, mounts: [data], ...fields };
    return mayStartSlowly(desireLrp(desiredLrpSpecSchema.parse(spec), 0, 'epoch'));
  };
  expect(maySlowly({})).toBe(true);
  expect(maySlowly({ mounts: [{ ...data, readOnly: true }] })).toBe(false);
  expect(maySlowly({ placement: { maxPerCell: 1 } })).toBe(false);
});
