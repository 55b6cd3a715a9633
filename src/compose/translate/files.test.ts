import { expect, test } from 'vitest';
import {
  directoryItem,
  fileItem,
  lineOf,
  specOf,
  translated,
} from '../../../test/kit/applications/compose-apps.ts';
import { exportApplication } from '../export/export.ts';

const disk = { 'site.conf': fileItem('listen 80'), 'other.conf': fileItem('x'), conf: directoryItem() };
const reloading = (reload: string) =>
  translated(
    `services:
  web:
    image: nginx
    volumes: [./site.conf:/etc/site.conf:ro, ./other.conf:/etc/other.conf:ro, ./conf:/conf:ro]
    secrets: [cert]
    x-skep: {reload: {${reload}}}
secrets: {cert: {external: true}}`,
    { disk },
  );

test('only files listed in reload get a signal, which survives an export', () => {
  const spec = specOf(reloading('/etc//site.conf: hup, /run/secrets/cert: SIGUSR1'));
  const { files, secrets } = spec.services[0]?.lrp ?? {};
  expect([...(files ?? []), ...(secrets ?? [])].map(({ path, signal }) => [path, signal])).toEqual([
    ['/etc/site.conf', 'SIGHUP'],
    ['/etc/other.conf', undefined],
    ['/conf', undefined],
    ['/run/secrets/cert', 'SIGUSR1'],
  ]);
  const exported = exportApplication(spec);
  expect(exported).toMatch(/reload:\n +\/run\/secrets\/cert: SIGUSR1\n +\/etc\/site.conf: SIGHUP/);
  expect(specOf(translated(exported)).services[0]?.lrp).toMatchObject({ files, secrets });
});

test.each([
  ['/etc/site.conf: KILL', /must be .*SIGHUP/],
  ['/conf: HUP', /cannot update a mounted directory/],
  ['/conf/a.conf: HUP', /cannot update a mounted directory/],
  ['/etc/sit.conf: HUP', /Mounted paths: \/run\/secrets\/cert, \/etc\/site.conf/],
])('rejects reload: {%s}', (reload, why) => {
  const { spec, findings } = reloading(reload);
  expect([spec, findings.map(lineOf).join('\n')]).toEqual([undefined, expect.stringMatching(why)]);
});

test.each([
  ['PORT', [], true],
  ['PORT', ['PORT'], false],
  ['DB_PASSWORD', [], false],
])('a config that uses %s, with x-skep.plain %j, gets a note about masking: %s', (name, plain, isNoted) => {
  const { findings } = translated(
    `x-skep: {plain: [${plain.join()}]}
services: {web: {image: nginx, configs: [site]}}
configs: {site: {content: "listen \${${name}};"}}`,
    { shell: { [name]: '30x00' } },
  );
  expect(findings.map(lineOf).join().includes(`add ${name} to x-skep.plain`)).toBe(isNoted);
});
