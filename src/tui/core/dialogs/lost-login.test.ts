import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import type { ApplicationRow } from '../../../api/applications/application-shapes.ts';
import type { Target } from '../actions/subject.ts';
import { downDialog } from '../applications/application-dialogs.ts';
import type { Page } from '../page.ts';
import { deleteDialog } from './delete-dialog.ts';
import { scaleDialog, stopDialog } from './scale-dialog.ts';

const lrp = (guid: string): Target[] => [{ subject: { kind: 'lrp', guid }, values: { desired: 2 } }];
const versions = [{ service: 'auth', image: 'auth:1' }];
const sso = { name: 'sso', versions, wanted: 2, addresses: [], revision: 1 } as unknown as ApplicationRow;
const rows = [
  { host: 'wiki.test', path: '', targets: [{ guid: 'wiki' }], forwardAuth: { guid: 'sso_auth' } },
];

test.each<[string, Page, boolean]>([
  ['remove', deleteDialog(lrp('sso_auth')), true],
  ['stop', stopDialog(lrp('sso_auth')), true],
  ['scale to 0', scaleDialog(lrp('sso_auth'), '0'), true],
  ['take down', downDialog(sso), true],
  ['scale to 1', scaleDialog(lrp('sso_auth'), '1'), false],
  ['remove another LRP', deleteDialog(lrp('wiki')), false],
])('a dialog names the routes that lose their login service: %s', (_what, page, warns) => {
  const driver = drivePage(page);
  expect(JSON.stringify(page.wants)).toContain('listRoutes');
  driver.send({ kind: 'data', want: 'all routes', data: { kind: 'answer', value: { rows } } });
  expect(driver.screen().includes('sso_auth provides forward auth for wiki.test')).toBe(warns);
});
