import { expect, test } from 'vitest';
import { judgeWrites, type Kind, type Observed, type State } from './ledger.ts';

/** Writes are confirmed at 10, 20, 30 and so on. A trailing `?` marks one that was not confirmed. */
const ledgerOf = (text: string): Observed[] =>
  text.split(', ').map((entry, index) => {
    const [kind, state] = entry.replace('?', '').split(' ') as [Kind, State];
    const at = (index + 1) * 10;
    return { kind, state, id: `${kind}-${at}`, ...(entry.endsWith('?') ? {} : { confirmedAt: at }) };
  });

test.each([
  ['post intact, upload intact', [], 0],
  ['post intact, upload absent?, post intact?, post intact', [], 0],
  ['post intact, upload absent, post absent, post intact', [35], 15],
  ['post absent, post intact, post absent, post absent', [12, 45], 15],
  ['post intact, upload unlisted, post absent', [35], 15],
  ['issue intact, repository unreadable, issue absent', [35], 15],
  ['repository unreadable?, issue intact', [15], 0],
])('accepts %s with failures at %j', (ledger, failures, lossMs) => {
  expect(judgeWrites(ledgerOf(ledger), failures)).toMatchObject({ violations: [], lossMs });
});

test.each([
  ['post intact, post absent', [], 'no failure explains the loss of post-20'],
  ['push absent, issue intact, push absent', [35], 'no failure explains the loss of push-10'],
  ['post intact, post absent', [5], 'no failure explains the loss of post-20'],
  ['post intact, upload unreadable', [25], 'upload-20 is unreadable'],
  ['upload unreadable?', [25], 'upload-10 is unreadable'],
  ['post absent, upload unlisted', [25], 'upload-20 is unlisted'],
  ['push absent, repository unreadable', [25], 'repository-20 is unreadable'],
])('rejects %s with failures at %j', (ledger, failures, violation) => {
  expect(judgeWrites(ledgerOf(ledger), failures).violations).toEqual([violation]);
});
