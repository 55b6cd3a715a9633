import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { volumeViews } from '../../../../test/kit/tui/tui-applications.ts';
import { firstBackupDialog, restoreDialog } from './volume-dialogs.ts';

test('the first backup dialog explains which directories a cell allows', () => {
  const [screen] = volumeViews.map((volume) => drivePage(firstBackupDialog(volume)).screen());
  expect(screen).toMatch(/\/var\/backups\/skep\/NAME[^]*cell\.backupFolders/);
});

test('a restore keeps its form until the chosen cell has read the backups', () => {
  const driver = drivePage(restoreDialog({ ...volumeViews[0]!, homeState: 'away' }));
  driver.send({ kind: 'shown' });
  driver.send({ kind: 'answer', id: '{"query":{}}', value: { rows: [] } });
  driver.type('host-x');
  expect(driver.press('enter', 'enter')).toMatchObject([{ input: { body: { cell: 'host-x' } } }]);
  driver.send({ kind: 'failed', id: 'do0', error: { code: 'Unavailable', message: 'it is down' } });
  expect(driver.screen()).toMatch(/to host +host-x *\n +it is down/);
  driver.press('enter', 'enter');
  const value = { cell: 'host-x', rows: [{ id: 'b1', volume: 'data', at: 0, writers: [] }], writers: [] };
  const next = driver.send({ kind: 'answer', id: 'do0', value }).find((one) => one.do === 'dialog');
  const question = drivePage(next!.dialog);
  question.send({ kind: 'shown' });
  expect(question.screen()).toMatch(/Backup b1 [^]*host-x/);
});
