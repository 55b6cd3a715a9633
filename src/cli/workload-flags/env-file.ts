/**
 * Reads variables from `-e` and `--env-file`. An error names the line and the variable, but never the value, which
 * may be secret.
 */

import { SkepError } from '../../base/core/errors.ts';
import { encryptedWith } from '../../model/encrypted-file.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { Cli } from '../session/cli-parts.ts';

/** Only text matching this is assumed to be a name rather than part of a secret, and may appear in errors. */
const plainName = /^[A-Za-z_][\w.-]{0,127}$/;

function refused(where: string, reason: string, hint: string): SkepError {
  return new SkepError('InvalidRequest', `${where}: ${reason}`, { field: where, hint });
}

/** `NAME=VALUE`; `NAME` alone takes the value from `environment`. */
export function parseEnvVar(text: string, environment: Readonly<Record<string, string | undefined>>): EnvVar {
  const at = text.indexOf('=');
  const name = at < 0 ? text : text.slice(0, at);
  const problem = problemOf(name);
  if (problem !== undefined) throw refused('-e', problem, 'use NAME=VALUE');
  if (at >= 0) return { name, value: text.slice(at + 1) };
  const value = environment[name];
  if (value !== undefined) return { name, value };
  const shown = plainName.test(name) ? `variable ${name}` : 'the variable';
  throw refused('-e', `${shown} is not set in your environment`, 'use NAME=VALUE');
}

/** For `-e NAME` without a value, Docker and Compose skip the variable if it is not set. */
export function withoutUnset({ io, note }: Pick<Cli, 'io' | 'note'>, texts: readonly string[]): string[] {
  const unset = texts.filter((text) => plainName.test(text) && io.env[text] === undefined);
  for (const name of unset) note(`-e: ${name} is not set in your environment, so it is ignored.`);
  return texts.filter((text) => !unset.includes(text));
}

function problemOf(name: string): string | undefined {
  if (name === '') return 'missing variable name before "="';
  return /[\s\0]/.test(name) ? 'the variable name contains whitespace' : undefined;
}

/** Something in a value that other env file parsers would strip. */
export interface ValueWarning {
  /** A phrase for the message, such as `the quotes around the value`. */
  readonly what: string;
  /** The affected variables. */
  readonly names: readonly string[];
}

const odd: readonly (readonly [string, RegExp])[] = [
  ['quotes around', /^(["']).*\1$/],
  ['spaces around', /^\s|\s$/],
  ['comments after', /\s#\s/],
];

export function valueWarnings(variables: readonly EnvVar[]): readonly ValueWarning[] {
  const oddities = odd.map(([what, pattern]): ValueWarning => {
    const found = variables.filter(({ value }) => pattern.test(value));
    return { what, names: found.map(({ name }) => name) };
  });
  return oddities.filter(({ names }) => names.length > 0);
}

/** Reads `NAME=VALUE` lines as Docker does. Skips empty lines and lines that begin with `#`. */
export function parseEnvFile(path: string, text: string): readonly EnvVar[] {
  const tool = encryptedWith(text);
  if (tool !== undefined) throw refused(path, `the file is encrypted with ${tool}`, 'decrypt it first');

  const lines = text.split(/\r\n?|\n/);
  return lines.flatMap((line, index) => {
    if (line.trim() === '' || line.trimStart().startsWith('#')) return [];
    return [parseLine(line, lines, index, `${path}:${index + 1}`)];
  });
}

const lineHint = 'each line must be NAME=VALUE; the line is not shown because it may contain a secret';

function parseLine(line: string, lines: readonly string[], index: number, where: string): EnvVar {
  const at = line.indexOf('=');
  if (at < 0) throw refused(where, 'missing "=" on this line', lineHint);
  const name = line.slice(0, at).trim();
  const [, exported = ''] = /^export\s+(.*)$/.exec(name) ?? [];
  if (plainName.test(exported))
    throw refused(
      where,
      '"export" is not allowed in an env file',
      `use ${exported}=VALUE: this file is not read by a shell`,
    );
  const problem = problemOf(name);
  if (problem !== undefined) throw refused(where, problem, lineHint);
  const value = line.slice(at + 1);
  if (!goesOn(value, lines.slice(index + 1))) return { name, value };
  const shown = plainName.test(name) ? name : 'NAME';
  const reason = `the value of ${shown} spans multiple lines, which env files do not support`;
  throw refused(where, reason, `set ${shown} in your shell, then pass only its name: -e ${shown}`);
}

/** Whether the value begins with a quote that a later line closes, as in a shell. */
function goesOn(value: string, later: readonly string[]): boolean {
  const quote = value[0] ?? '';
  if (!`"'`.includes(quote) || quote === '' || value.includes(quote, 1)) return false;
  const next = later.find((line) => line.includes(quote))?.trimEnd() ?? '';
  const isOdd = next.split(quote).length % 2 === 0;
  return isOdd && next.endsWith(quote) && !next.includes(`=${quote}`);
}
