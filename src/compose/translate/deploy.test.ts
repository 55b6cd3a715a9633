import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { exportApplication } from '../export/export.ts';

const awaited = 'b: {image: b, depends_on: {a: {condition: service_completed_successfully}}}';

test.each([
  ['', '', 'may', undefined],
  ['restart: "no"', '', 'may', true],
  ['deploy: {restart_policy: {condition: none}}', '', 'may', true],
  ['deploy: {replicas: 1}', '', undefined, undefined],
  ['deploy: {replicas: 1}, restart: on-failure', '', 'may', undefined],
  ['deploy: {resources: {limits: {memory: 1g}}}', '', 'may', undefined],
  ['deploy: {mode: replicated-job}', '', 'must', undefined],
  ['deploy: {replicas: 1}', awaited, 'must', undefined],
  ['restart: "no"', awaited, 'must', undefined],
])('%s, %s: completes is %s, and noRestart %s', (keys, other, completes, noRestart) => {
  const result = translated(`services:\n  a: {image: a, ${keys}}\n  ${other}`);
  const { lrp } = specOf(result).services[0]!;
  expect([lrp.completes, lrp.noRestart, result.findings]).toEqual([completes, noRestart, []]);
});

test('warns about restart: always on a service that must complete', () => {
  const { findings } = translated(`services:\n  a: {image: a, restart: always}\n  ${awaited}`);
  expect(findings).toMatchObject([{ severity: 'warning', key: 'services.a.restart' }]);
});

test("exports overrides of Docker's defaults as standard Compose keys", () => {
  const keys = `restart: "no", stdin_open: true, mem_limit: 1g, memswap_limit: 3g, environment: [GONE],
    security_opt: [no-new-privileges]`;
  const spec = specOf(translated(`services: {a: {image: a, ${keys}}}`));
  const text = exportApplication(spec);
  expect(text).not.toContain('x-skep');
  expect(specOf(translated(text)).services).toEqual(spec.services);
});
