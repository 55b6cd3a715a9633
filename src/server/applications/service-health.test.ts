import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import { judge } from './service-health.ts';

test.each([
  ['start-timeout', true],
  ['check-failed', false],
] as const)('a service that fails with %s gets a hint to increase start_period: %s', (code, isTold) => {
  const desired = buildDesired({ instances: 1, healthcheck: { test: ['CMD', 'ok'] } });
  const actual = buildActual({ state: 'CRASHED', crashCount: 9, crashCause: { code } });
  const { state } = stateReplica({ desired: [desired], actual: [actual] });
  const step = { kind: 'service', name: 'web', action: 'create', state: 'going', definition: 1 } as const;
  const { services } = applicationSpecSchema.parse(buildShop([buildService('web')]));
  const verdicts = services.map((service) =>
    judge({ state, desired, service, mustComplete: false, now: 1 }, step),
  );
  expect(verdicts.map((one) => [one.state, one.text?.includes('increase start_period')])).toEqual([
    ['failed', isTold],
  ]);
});
