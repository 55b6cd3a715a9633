import { expect, test } from 'vitest';
import { sortExecWords } from './exec-words.ts';

const valued = ['-u', '--user', '-e', '--env', '-w', '--workdir', '-o', '--output', '--server'];

test.each([
  ['db', 'db', ''],
  ['db ls -l', 'db -- ls -l', ''],
  ['-u root -e A=1 -w /srv db ls', '-u root -e A=1 -w /srv db -- ls', ''],
  ['db -itu root sh', 'db -itu root -- sh', ''],
  ['-uroot --env=A=1 db id', '-uroot --env=A=1 db -- id', ''],
  ['db grep -e x -w -u -T --env y', 'db -- grep -e x -w -u -T --env y', ''],
  ['db ls -lt -tl - -5', 'db -- ls -lt -tl - -5', ''],
  ['db sh -it', 'db -it -- sh', '-it'],
  ['db id --user root -G', 'db --user root -- id -G', '--user'],
  ['db id --user=root', 'db --user=root -- id', '--user=root'],
  ['db ps -o pid -ojson', 'db -o pid -ojson -- ps', '-o -ojson'],
  ['db df -h', 'db -h -- df', '-h'],
  ['db df -- -h -- -t', 'db -- df -h -- -t', ''],
  ['db -- df -h', 'db -- df -h', ''],
  ['-- db df -h', '-- db df -h', ''],
  ['--wrong db ls', '--wrong db -- ls', ''],
])('splits the arguments of exec %s', (typed, words, taken) => {
  const sorted = sortExecWords(typed.split(' '), valued);
  expect([sorted.words.join(' '), sorted.taken.join(' ')]).toEqual([words, taken]);
});
