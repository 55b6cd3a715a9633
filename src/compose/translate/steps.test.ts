import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { exportApplication } from '../export/export.ts';

const file = (steps: string) => ({
  'compose.yml': `services: {web: {image: python:3, x-skep: {${steps}}}}`,
  '.env': 'TOKEN=s3cret-1\nPORT=8000',
});

test('variables and passwords in steps become secrets, and the steps survive an export', () => {
  const spec = specOf(
    translated(
      file(`
  setup: {kind: download, from: "https://ann:s3cret-2@files.example/a?t=\${TOKEN}", to: /app},
  main: {kind: timeout, timeoutMs: "\${PORT}", action: {kind: run, path: serve, args: [5, "\${PORT}", $$HOME]}}`),
    ),
  );
  const { setup, main, secrets } = spec.services[0]?.lrp ?? {};
  expect(setup).toEqual({
    kind: 'download',
    from: 'https://ann:${web_setup}@files.example/a?t=${TOKEN}',
    to: '/app',
  });
  expect(main).toMatchObject({ timeoutMs: 8_000, action: { args: ['5', '8000', '$HOME'] } });
  expect(secrets?.map(({ ref }) => ref)).toEqual(['TOKEN', 'web_setup']);
  const exported = exportApplication(spec);
  expect(exported).not.toMatch('s3cret');
  expect(specOf(translated(exported)).services[0]?.lrp).toMatchObject({ setup, main, secrets });
});

test('rejects an invalid step and points to the field', () => {
  const { findings } = translated(
    file('setup: {kind: try, action: {kind: download, from: "ftp://a", to: /app}}'),
  );
  expect(findings.filter(({ severity }) => severity === 'refused')).toMatchObject([
    { key: 'services.web.x-skep.setup.action.from', text: expect.stringContaining('must begin with http') },
  ]);
});
