import { expect, test } from 'vitest';
import { scriptFailure, sshFailure } from './ssh-words.ts';

const closed = 'kex_exchange_identification: Connection closed by remote host';

test.each([
  'ssh: connect to host jump port 2222: Connection refused',
  'channel 0: open failed: connect failed: No route to host',
])("reports the jump host's error: %s", (reason) =>
  expect(sshFailure('far', `${reason}\r\n${closed}\r\n`, false).message).toBe(reason),
);

const rs = '[sudo: skep-sudo-asks] Password: ';

test.each([
  ['sudo: a password is required', 1, false, 'sudoPassword', /^sudo requires a password/],
  ['sudo: interactive authentication is required', 1, false, 'sudoPassword', /^sudo requires a password/],
  ['sh: 1: exec: sudo: not found', 127, false, 'noSudo', /root: .*not found$/],
  [
    'skep-sudo-asksSorry, try again.\nskep-sudo-asks\nsudo: no password',
    1,
    true,
    'sudoPassword',
    /^incorrect sudo password$/,
  ],
  [
    `${rs}\nsudo: Authentication failed, try again.\n${rs}`,
    1,
    true,
    'sudoPassword',
    /^incorrect sudo password$/,
  ],
  ['skep-sudo-asksann is not in the sudoers file.', 1, true, 'noSudo', /root: ann is not in/],
  [`${rs}sudo: not allowed`, 1, true, 'noSudo', /root: sudo: not allowed$/],
  ['Timeout, server far not responding.', 255, false, 'unreachable', /^Timeout/],
])('classifies %j with status %i after sudo starts', (words, code, hasPassword, kind, message) => {
  const said = `skep-sudo-begins\n${words}\n`;
  const error = scriptFailure('far', { code, said, hasBegun: false, hasPassword });
  expect([error.kind, error.message]).toEqual([kind, expect.stringMatching(message)]);
  expect(error.hint?.includes('terminal')).toBe(kind === 'sudoPassword' && !hasPassword);
});
