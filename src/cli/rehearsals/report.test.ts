import { expect, test } from 'vitest';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { reportLines } from './report.ts';

test('a report includes the last output only once', () => {
  const lines = reportLines({
    name: 'shop-rehearsal-a',
    purpose: 'up',
    volumes: [],
    notes: [],
    services: [
      { name: 'migrate', state: 'failed', goal: 'completed', text: 'exit 1', log: ['no such table'] },
    ],
    result: { outcome: 'failed', at: 0, text: 'migrate: Exited with status 1; last output: no such table' },
  } as unknown as Rehearsal);
  expect(lines.filter((line) => line.includes('no such table'))).toHaveLength(1);
  expect(lines.at(-1)).toBe('The rehearsal shop-rehearsal-a FAILED: migrate: exit 1');
});

test('a report lists the images when an image watch triggered the rehearsal', () => {
  const services = [{ name: 'db', image: 'db:17.4', state: 'done', goal: 'healthy' }];
  const lines = (purpose: string) =>
    reportLines({ name: 'a', purpose, volumes: [], notes: [], services } as unknown as Rehearsal);
  expect(lines('watch')).toContain('Images: db=db:17.4');
  expect(lines('up').join()).not.toContain('Images');
});
