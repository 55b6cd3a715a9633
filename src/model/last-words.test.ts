import { expect, test } from 'vitest';
import { lastWords } from './last-words.ts';

test.each<readonly [what: string, lines: readonly string[], words: string]>([
  ['nothing', [], ''],
  ['output with blank lines', ['', '  '], ''],
  ["output from Docker's init", ['[FATAL tini (7)] exec app failed'], 'exec app failed'],
  ['a single line of output', ['cannot open /etc/app.conf'], 'cannot open /etc/app.conf'],
  [
    'Node',
    [
      'Error: cannot open /etc/app.conf',
      '    at openConfig (/app/config.js:41:11)',
      "  code: 'ENOENT',",
      '}',
      '',
      'Node.js v24.1.0',
    ],
    'cannot open /etc/app.conf',
  ],
  [
    'Python',
    ['Traceback (most recent call last):', '  File "x.py", line 1', 'ValueError: no port'],
    'ValueError: no port',
  ],
  [
    'Go',
    [
      'panic: no port',
      '',
      'goroutine 1 [running]:',
      'main.main()',
      '\t/app/main.go:7 +0x1d',
      'exit status 2',
    ],
    'no port',
  ],
  [
    'Java',
    ['Exception in thread "main" x.Bad: no port', '\tat x.Main.main(Main.java:5)'],
    'Exception in thread "main" x.Bad: no port',
  ],
  ['nginx', ['2026/12/24 22:05:36 [emerg] 1#1: host not found'], '1#1: host not found'],
  ['PostgreSQL', ['2026-12-24 22:05:36.123 UTC [1] FATAL:  no such role'], 'no such role'],
  ['only indented lines', ['  usage: app PORT'], 'usage: app PORT'],
  ['a word that starts like a log level', ['errors.txt is missing'], 'errors.txt is missing'],
  ['a line with only a log level', ['Error: '], 'Error:'],
])('%s', (_what, lines, words) => expect(lastWords(lines)).toBe(words));
