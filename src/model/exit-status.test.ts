import { expect, test } from 'vitest';
import { exitText, signalOf } from './exit-status.ts';

test.each([
  [0, 'Exited with status 0', undefined],
  [17, 'Exited with status 17', undefined],
  [137, 'Exited with status 137', 'SIGKILL'],
  [139, 'Exited with status 139 (segmentation fault)', 'SIGSEGV'],
])('describes exit status %i', (status, text, signal) => {
  expect([exitText(status), signalOf(status)]).toEqual([text, signal]);
});
