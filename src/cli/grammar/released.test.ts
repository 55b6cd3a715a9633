/**
 * Scripts for earlier releases keep working. The released-*.jsonl files were dumped from those releases and never
 * change. They list each command with its flags and, for 0.2.0, what its action received for each example.
 */

import { readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { parsedLine, wholeProgram } from '../../../test/kit/cli/parsed-line.ts';
import { type Command } from '../command.ts';
import { verbs } from '../run/all-verbs.ts';
import { sortWords } from '../run/program.ts';
import { subcommandOf, wordsOf } from '../usage.ts';

vi.setConfig({ testTimeout: 120_000 });

interface Released {
  readonly command: string;
  readonly flags: readonly string[];
  readonly examples: readonly (readonly [words: string[], args: unknown[], flags: object])[];
}

interface Spellings {
  readonly command: string;
  readonly aliases: readonly string[];
  readonly args: readonly string[];
  /** Such as `-o|--output <>`: every spelling, and whether it takes a value. */
  readonly flags: readonly string[];
}

const readRelease = (version: string): unknown[] =>
  readFileSync(new URL(`../../../test/kit/cli/released-${version}.jsonl`, import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
const program = await wholeProgram();

function findCommand(line: string): Command {
  const found = sortWords(verbs, line.split(' ')).words.reduce<Command | undefined>(
    (above, word) => above && subcommandOf(above, word),
    program,
  );
  if (found === undefined) throw new Error(`skep ${line} is gone`);
  return found;
}

test.each(readRelease('0.3.0') as Spellings[])(
  'skep $command accepts all its aliases, arguments and flags from 0.3.0',
  ({ command, aliases, args, flags }) => {
    const now = findCommand(command);
    for (const alias of aliases) expect(wordsOf(findCommand(alias))).toBe(wordsOf(now));
    expect(now.registeredArguments.map(({ required, variadic }) => [required, variadic])).toEqual(
      args.map((arg) => [arg.startsWith('<'), arg.includes('...')]),
    );

    for (const flag of flags) {
      const [spellings = '', value] = flag.split(' ');
      const option = now.options.find((one) => spellings.split('|').every((spelling) => one.is(spelling)));
      expect(option, flag).toMatchObject(
        value === '<>' ? { required: true } : { required: false, optional: value === '[]' },
      );
    }
  },
);

test.each(readRelease('0.2.0') as Released[])(
  'skep $command parses its 0.2.0 flags and examples unchanged',
  async ({ command, flags, examples }) => {
    const now = findCommand(command);
    expect(flags.filter((flag) => !now.options.some((option) => option.is(flag)))).toEqual([]);
    const added = now.options.filter((option) => !flags.some((flag) => option.is(flag)));
    const defaults = Object.fromEntries(added.map((one) => [one.attributeName(), one.defaultValue]));
    for (const [words, args, values] of examples)
      expect(JSON.parse(JSON.stringify(await parsedLine(words))), words.join(' ')).toEqual({
        command: wordsOf(now),
        args,
        flags: { ...defaults, ...values },
      });
  },
);

test.each([
  ['tasks', 'task ls'],
  ['-o name secrets', 'secret ls -o name'],
  ['hosts ls', 'host ls'],
  ['lrps --json', 'ps --json -o json'],
  ['inspect web', 'show web'],
  ['volume list', 'volume ls'],
  ['volume add data', 'volume create data'],
  ['token rm abc', 'token revoke abc'],
  ['server rm h1 --anyway', 'server remove h1 --force'],
  ['cert rotate-ca cancel', 'cert rotate-ca abort'],
  ['run web web:1 --workdir=/srv', 'run web web:1 --dir /srv'],
  ['update web --no-workdir --ready-within 9s', 'update web --no-dir --timeout 9s'],
  ['schedule set dump --schedule daily', 'schedule set dump --cron daily'],
  ['host drain -qw', 'host drain -q --monitor'],
  ['upgrade --plan', 'upgrade --check'],
  ['rebalance --cancel', 'rebalance --stop'],
  ['user grant shop --rm', 'user grant shop --remove'],
  ['ps --host h1', 'ps --cell=h1'],
  ['image push a:1 --host h1 --cell h2', 'image push a:1 --cell h1 --cell h2'],
  ['scale -d web=3', 'scale -d web 3'],
  ['service scale web=3', 'scale web 3'],
  ['ps -a', 'ps --all'],
  ['-q node ls', 'host ls -q'],
  ['get nodes', 'host ls'],
  ['cordon h1', 'host cordon h1'],
  ['uncordon h1', 'host uncordon h1'],
  ['port-forward web 8080:80', 'forward web 8080:80'],
  ['rollout status web', 'update --watch --or-ready web'],
  ['port-forward svc/web 9099:8080', 'forward web 9099:8080'],
  ['port-forward svc/0 80', 'forward svc/0 80'],
  ['rollout history web', 'history web'],
  ['rollout undo web', 'rollback web'],
  ['service ps web', 'ps web'],
  ['stack ps shop', 'ps --app shop'],
  ['-q diff -f a.yaml', 'up -q --dry-run -f a.yaml'],
  ['info', 'status'],
])('skep %s is equivalent to skep %s', async (line, same) => {
  expect(await parsedLine(line.split(' '))).toEqual(await parsedLine(same.split(' ')));
});

test('new aliases do not change the meaning of existing arguments', async () => {
  expect(await parsedLine(['console', 'list'])).toMatchObject({ command: 'console', args: ['list', []] });
  expect((await parsedLine(['exec', 'web', 'tool', '--json'])).args).toEqual(['web', ['tool', '--json']]);
  expect((await parsedLine(['host', 'drain', 'h1', '--anyway'])).flags).not.toHaveProperty('force');
  await expect(parsedLine(['run', 'web', 'web:1', 'tool', '--json'])).rejects.toThrow('unknown option');
});
