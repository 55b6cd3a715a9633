import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { exportApplication } from '../export/export.ts';

const file = (schedule: string, name = 'dump'): string => `
services:
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: hunter-2}
    x-skep:
      schedules:
        "${name}": {${schedule}}`;

test('a schedule belongs to its service, and survives an export', () => {
  const spec = specOf(
    translated(file('cron: "30 2 * * *", timeZone: Europe/Berlin, in: true, command: [sh, -c, "x $$A", 5]')),
  );
  const wanted = {
    name: 'dump',
    cron: '30 2 * * *',
    timeZone: 'Europe/Berlin',
    startWithinMs: 3_600_000,
    in: true,
  };
  expect(spec.services[0]?.schedules).toEqual([{ ...wanted, command: ['sh', '-c', 'x $A', '5'] }]);
  expect(specOf(translated(exportApplication(spec))).services[0]?.schedules).toEqual(
    spec.services[0]?.schedules,
  );
});

test('omits the schedules field when empty, since older servers reject it', () => {
  expect(specOf(translated('services: {db: {image: db}}')).services[0]).not.toHaveProperty('schedules');
});

test.each([
  [file('cron: "0 0 31 2 *"'), 'dump.cron', 'that date never occurs'],
  [file('cron: never'), 'dump.cron', 'would never run'],
  [file('cron: daily, timeZone: Mars'), 'dump.timeZone', 'invalid time zone'],
  [file('cron: daily, in: true'), 'dump', 'requires a command'],
  [file('cron: daily, command: pg_dump -f x'), 'dump.command', 'must be an array'],
  [file('cron: daily, every: 1h'), 'dump.every', 'Unknown x-skep key'],
  [file('cron: daily', 'a b'), 'a b', 'may only contain'],
  [file('cron: daily, command: [dump, hunter-2]'), 'dump.command', 'would be stored in plaintext'],
])('reports a finding for problematic schedule %#', (text, key, words) => {
  const finding = translated(text).findings.find((one) => one.key.includes('schedules'));
  expect(finding).toMatchObject({ key: expect.stringContaining(key), text: expect.stringContaining(words) });
});
