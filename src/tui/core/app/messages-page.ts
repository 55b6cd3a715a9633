/** Earlier messages, newest first, so that you can read an error after it has disappeared. */

import type { Severity } from '../../../api/views/view-columns.ts';
import { problemText } from '../actions/subject.ts';
import { copies } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { FlashLevel, Page, Row } from '../page.ts';
import { localColumn } from '../table.ts';
import type { Message } from './app-model.ts';

const columns = [
  { ...localColumn('at', 'TIME', 1, [8, 8], 'age'), isMoment: true } as const,
  localColumn('level', 'LEVEL', 1, [5, 5], 'state'),
  localColumn('text', 'MESSAGE', 1, [20, 200]),
];
const severities: Readonly<Record<FlashLevel, Severity>> = { info: 'ok', warn: 'warn', error: 'bad' };

export const messagesPage = (messages: readonly Message[]): Page =>
  rowsPage({
    kind: 'messages',
    crumb: 'messages',
    title: 'messages',
    command: '',
    pane: { rows: 3 },
    content: () => ({ columns, rows: messages.map(rowOf).reverse(), none: 'No messages yet.' }),
  });

function rowOf({ at, level, text: message, hint }: Message, place: number): Row {
  const text = problemText({ message, hint });
  return {
    key: String(place),
    values: { at, level, text },
    severity: severities[level],
    details: () => [{ text }],
    keys: { copy: copies(text, 'the message') },
  };
}
