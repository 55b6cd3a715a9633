import { expect, test } from 'vitest';
import { lineOf, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';

const file = (listed: string, mounts: string, more = '') =>
  translated(
    `x-skep: {bindsAsVolumes: [${listed}]}\nservices: {web: {image: web, volumes: [${mounts}], ${more}}}`,
  );

test('mounts at and below a listed path share one volume, and others stay bind mounts', () => {
  const { services, volumes } = specOf(
    file('/srv/app/', '/srv/app:/a, /srv/app/x:/b:ro, /srv/apple:/c:ro, /:/host:ro'),
  );
  expect(volumes).toEqual([{ name: 'srv-app.host', hostPath: '/srv/app' }]);
  expect(services[0]?.lrp.mounts).toMatchObject([
    { volume: 'srv-app.host', noCopy: true },
    { volume: 'srv-app.host', subpath: 'x', readOnly: true },
    { source: '/srv/apple' },
    { source: '/' },
  ]);
  expect(services[0]?.lrp.placement.sticky).toBe(false);
});

test.each([
  ['/etc/app', '/etc/app:/a', '', 'system path'],
  ['/var', '/var:/a', '', 'system path'],
  ['/var/lib/skep/x', '/var/lib/skep/x:/a', '', 'system path'],
  ['srv', '/srv:/a', '', 'absolute path'],
  ['/srv/app', '/srv/app:/a, /srv:/b', '', 'would not see the data'],
  ['/srv/a/b, /srv/a-b', '/srv/a/b:/a, /srv/a-b:/b', '', 'both map to volume'],
  ['/srv/app', '/srv/app:/a', 'deploy: {mode: global}', 'global service'],
])('%s with %s %s is rejected', (listed, mounts, more, reason) => {
  const { spec, findings } = file(listed, mounts, more);
  expect(spec).toBeUndefined();
  expect(findings.map(lineOf).join()).toContain(reason);
});

test.each([
  ['/srv/shpo', ['Fix the path']],
  ['/srv/shop/*', ['Wildcards']],
  ['/srv/shop', []],
])('the entry %s gets the warnings %j', (listed, texts) => {
  const { spec, findings } = file(listed, '/srv/shop/db:/db');
  expect(spec).toBeDefined();
  expect(findings.filter(({ severity }) => severity === 'warning').map(lineOf)).toEqual(
    texts.map((text) => expect.stringContaining(text)),
  );
});
