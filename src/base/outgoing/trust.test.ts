import { expect, test } from 'vitest';
import { defaultCas } from './trust.ts';

test.each([
  ['a Linux host trusts only its own store', 'linux', ['host'], ['host', 'extra']],
  ["a host without a store falls back to Node's", 'linux', [], ['bundled', 'extra']],
  ['macOS needs both', 'darwin', ['host'], ['host', 'bundled', 'extra']],
] as const)('%s, plus NODE_EXTRA_CA_CERTS', (_name, platform, system, trusted) => {
  const stores = {
    system: [...system],
    bundled: ['bundled'],
    extra: ['extra'],
    default: ['bundled', 'extra'],
  };
  expect(new Set(defaultCas((source = 'default') => stores[source], platform))).toEqual(new Set(trusted));
});
