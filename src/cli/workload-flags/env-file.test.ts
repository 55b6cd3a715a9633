import { describe, expect, test } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { parseEnvFile, parseEnvVar, valueWarnings } from './env-file.ts';

/** Returns the error text that a user or CI log would see. */
function told(parse: () => unknown): string {
  try {
    parse();
  } catch (error) {
    if (error instanceof SkepError) return `${error.message}\n${error.hint}`;
    throw error;
  }
  throw new Error('it was accepted');
}

describe('-e', () => {
  test('keeps everything after the first "="', () => {
    expect(parseEnvVar('A=b=c ', {})).toEqual({ name: 'A', value: 'b=c ' });
    expect(parseEnvVar('A=', {})).toEqual({ name: 'A', value: '' });
    expect(parseEnvVar('A=1\n2', {})).toEqual({ name: 'A', value: '1\n2' });
  });

  test('takes the value of a bare name from the environment', () => {
    expect(parseEnvVar('HOME', { HOME: '/root' })).toEqual({ name: 'HOME', value: '/root' });
    expect(told(() => parseEnvVar('NOPE', {}))).toMatch(/^-e: variable NOPE is not set/);
  });

  test.each(['=secret', 'a secret=secret', 'two secrets', '$secret'])(
    'does not echo %j in the error',
    (text) => {
      expect(told(() => parseEnvVar(text, {}))).not.toMatch(/secret/);
    },
  );
});

describe('--env-file', () => {
  const variablesOf = (text: string) => parseEnvFile('f', text);

  test('reads one variable per line and skips comments and blank lines', () => {
    expect(variablesOf('# x\n\nA=1\r\n  B=a b\rC=#1 = x\n')).toEqual([
      { name: 'A', value: '1' },
      { name: 'B', value: 'a b' },
      { name: 'C', value: '#1 = x' },
    ]);
  });

  test('keeps quotes, as Docker does, and warns about them', () => {
    const variables = parseEnvFile('f', `A="x y"\nB='z'\nC="\nD='tis\nE=x"y"\nF='x' y'\n`);
    expect(variables.map(({ value }) => value)).toEqual(['"x y"', "'z'", '"', "'tis", 'x"y"', "'x' y'"]);
    expect(valueWarnings(variables)).toEqual([{ what: 'quotes around', names: ['A', 'B', 'F'] }]);
  });

  test('keeps spaces and trailing comments, as Docker does, and warns about them', () => {
    const variables = parseEnvFile('f', 'A=1 \nB = 2\nC=3 # three\nD=#4 a#b\nE=\n');
    expect(variables.map(({ value }) => value)).toEqual(['1 ', ' 2', '3 # three', '#4 a#b', '']);
    expect(valueWarnings(variables)).toEqual([
      { what: 'spaces around', names: ['A', 'B'] },
      { what: 'comments after', names: ['C'] },
    ]);
  });

  test.each([
    ['A=1\noops secret\n', /^f:2: missing "=" on this line/],
    ['=secret', /^f:1: missing variable name before "="/],
    ['a secret=secret', /^f:1: the variable name contains whitespace/],
    ['export FOO=secret', /^f:1: "export" is not allowed in an env file\nuse FOO=VALUE/],
    ['X=1\nKEY="-----BEGIN\nsecret==\n-----END-----"\n', /^f:2: the value of KEY spans .*-e KEY$/s],
    ["KEY='secret\nsecret'", /^f:1: the value of KEY spans/],
  ])('rejects %j with the line number but not the value', (text, message) => {
    const said = told(() => variablesOf(text));
    expect(said).toMatch(message);
    expect(said.replace('may contain a secret', '')).not.toMatch(/secret/);
  });
});
