import { expect, test } from 'vitest';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { latestLines } from './latest-part.ts';

const minute = 60_000;
const event = (at: number, values: ViewRow['values']): ViewRow => ({
  key: `${at}`,
  values: { at: at * minute, cell: '', actor: '', ...values },
});

test('collapses repeated events at their first occurrence, and puts the actor first', () => {
  const crashed = {
    type: 'instance.crashed',
    message: 'exited with 3; last output: starting | no such file',
    why: 'exit 3: no such file',
  };
  const rows = [
    event(30, { ...crashed, subject: 'mailer/0' }),
    event(29, { type: 'cell.lost', subject: 'host-e', message: 'it stopped responding', cell: 'host-e' }),
    event(28, { ...crashed, subject: 'mailer/1' }),
    event(20, { ...crashed, subject: 'mailer/0' }),
    event(10, {
      type: 'lrp.changed',
      subject: 'worker',
      message: 'instances 6 → 8',
      actor: 'tom (admin, certificate) from 10.0.0.9',
    }),
  ];
  expect(latestLines(rows)).toEqual([
    { at: 29 * minute, text: 'host-e lost: it stopped responding', times: '', isTrouble: true },
    {
      at: 20 * minute,
      text: 'mailer crashed: exit 3: no such file',
      times: ', 3 times',
      isTrouble: true,
    },
    { at: 10 * minute, text: 'tom: worker instances 6 → 8', times: '', isTrouble: false },
  ]);
});

test.each([
  ['application.ended', 'deployed revision 1', 'shop deployed revision 1'],
  ['application.ended', 'revision 2 failed: web crashed', 'shop revision 2 failed: web crashed'],
  ['volume.takeover', 'now on h2', 'shop failover: now on h2'],
])('describes %s without its type code: %s', (type, message, text) => {
  expect(latestLines([event(1, { type, subject: 'shop', message })])).toMatchObject([{ text }]);
});
