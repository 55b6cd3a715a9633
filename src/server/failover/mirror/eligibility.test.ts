import { expect, test } from 'vitest';
import { buildDesired } from '../../../../test/kit/builders.ts';
import { unnamedVolumeOf } from '../../../model/application-names.ts';
import { whyNoMirror } from './eligibility.ts';

test.for([
  [
    '/var/lib/postgresql',
    '/var/lib/postgresql/data',
    '/var/lib/postgresql/data',
    'add "tmpfs: [/var/lib/postgresql]"',
  ],
  ['/var/lib/postgresql/data', '/pgdata', '/pgdata', 'add "tmpfs: [/var/lib/postgresql/data]"'],
  ['/var/lib/postgresql', '/var/lib/postgresql/data', '', 'may be stored there'],
  ['/var/lib/postgresql/data', '/var/lib', '/var/lib/postgresql/data', 'may be stored there'],
] as const)('explains VOLUME %s beside a mount at %s, with PGDATA=%s', ([declared, path, value, fix]) => {
  const anonymous = unnamedVolumeOf('db', declared);
  const service = buildDesired({
    action: { kind: 'run', args: [] },
    instances: 1,
    env: value ? [{ name: 'PGDATA', value }] : [],
    mounts: [
      { kind: 'volume', volume: 'data', path },
      { kind: 'volume', volume: anonymous, path: declared, each: true },
    ],
  });

  for (const name of ['data', anonymous])
    expect(whyNoMirror({ domain: 'shop', name }, [service])).toContain(fix);
});
