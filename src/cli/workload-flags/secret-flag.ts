/** Reads `--secret` and `--file`: `NAME[:PATH][,OPTION=VALUE…]`. */
import { SkepError } from '../../base/core/errors.ts';
import type { SecretKind, SecretUse } from '../../model/secret.ts';
import { parseWhole } from '../core/quantity.ts';

const options = ['path', 'uid', 'gid', 'mode', 'env', 'ref', 'signal'];

export function parseUse(kind: SecretKind, text: string): SecretUse {
  const field = `--${kind}`;
  const [head = '', ...rest] = text.split(',');
  const [, name, path] = /^([\w.-]+)(?::(\/.*))?$/s.exec(head) ?? [];
  // Do not echo the text, since the usual mistake is passing `NAME=VALUE`.
  if (name === undefined) {
    throw new SkepError(
      'InvalidRequest',
      `${field} expects the name of a stored ${kind}: NAME or NAME:/PATH`,
      {
        field,
        hint: `create it first: skep ${kind} set NAME < FILE`,
      },
    );
  }
  const given = rest.map((part) => {
    const [, option = '', value = ''] = /^([^=]*)=?(.*)$/s.exec(part) ?? [];
    if (options.includes(option)) return [option, optionValue(`${field} ${option}`, option, value)];
    throw new SkepError('InvalidRequest', `${field} ${name}: unknown option ${JSON.stringify(option)}`, {
      field,
      hint: `valid options are ${options.join(', ')}. For multiple ${kind}s, repeat ${field}`,
    });
  });
  return { name, ...(path === undefined ? {} : { path }), ...Object.fromEntries(given) };
}

function optionValue(what: string, option: string, text: string): string | number {
  if (option === 'uid' || option === 'gid') return parseWhole(what, text, 0, 2 ** 31 - 1);
  return option === 'signal' ? text.toUpperCase().replace(/^(SIG)?/, 'SIG') : text;
}

/**
 * Merges secrets for `skep update`. Each named secret moves to its latest version, and a bare name keeps its options.
 */
export function mergeUses(before: readonly SecretUse[], given: readonly SecretUse[]): SecretUse[] {
  const old = Map.groupBy(before, ({ name }) => name);
  const next = new Map(old);
  for (const [name, uses] of Map.groupBy(given, (use) => use.name)) {
    const isAlone = uses.every((use) => Object.keys(use).length === 1);
    const kept = isAlone ? old.get(name)?.map(({ version: _old, ...use }) => use) : undefined;
    next.set(name, kept ?? uses);
  }
  return [...next.values()].flat();
}
