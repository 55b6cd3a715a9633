import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { imagesPage } from './images-page.ts';

const row = {
  cellId: 'a',
  id: `sha256:${'1'.repeat(64)}`,
  names: ['web:1'],
  bytes: 5e6,
  usedBy: [],
  keptFor: ['web'],
};

test.each([false, true])(
  'lists an unresponsive cell first and only removes unused images (in use: %s)',
  (isUsed) => {
    const page = drivePage(imagesPage(undefined, {} as never));
    const value = { rows: [{ ...row, isUsed }], silent: [{ cellId: 'b', reason: 'it is down' }] };
    page.send({ kind: 'data', want: 'images', data: { kind: 'answer', value } });
    expect(page.screen()).toMatch(/b +unknown: it is down.*\n.*a +web:1/);
    expect(page.send({ kind: 'action', action: 'delete' })).toEqual([]);
    page.send({ kind: 'action', action: 'down' });
    const [effect] = page.send({ kind: 'action', action: 'delete' });
    if (effect?.do !== 'dialog') throw new Error('nobody is asked');
    const calls = drivePage(effect.dialog)
      .press('tab', 'enter')
      .filter((one) => one.do === 'call');
    expect(calls).toMatchObject(
      isUsed ? [] : [{ changes: true, input: { body: { image: '111111111111', cell: 'a' } } }],
    );
  },
);
