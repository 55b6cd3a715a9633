import { expect, test } from 'vitest';
import { sshFailure } from './ssh-words.ts';

const closed = 'kex_exchange_identification: Connection closed by remote host';

test.each([
  'ssh: connect to host jump port 2222: Connection refused',
  'channel 0: open failed: connect failed: No route to host',
])('the reason of a jump host counts: %s', (reason) =>
  expect(sshFailure('far', `${reason}\r\n${closed}\r\n`, false).message).toBe(reason),
);

test('a wrong password of sudo does not send the user to a terminal', () => {
  const said = 'Sorry, try again.\nsudo: no password was provided\nsudo: 1 incorrect password attempt';
  const { message, hint } = sshFailure('far', said, false);
  expect([message, hint?.includes('terminal')]).toEqual(['sudo refuses the password', false]);
});
