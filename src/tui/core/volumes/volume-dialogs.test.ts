import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { volumeViews } from '../../../../test/kit/tui/tui-applications.ts';
import { firstBackupDialog } from './volume-dialogs.ts';

test('the first backup says which directories a cell accepts', () => {
  const [screen] = volumeViews.map((volume) => drivePage(firstBackupDialog(volume)).screen());
  expect(screen).toMatch(/\/var\/backups\/skep\/NAME[^]*cell\.backupFolders/);
});
