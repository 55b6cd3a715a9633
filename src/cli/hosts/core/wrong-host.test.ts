import { expect, test } from 'vitest';
import { wrongHost } from './wrong-host.ts';

const known = { clusterId: 'ours', names: ['a', 'b'], trusted: [{ name: 'a', serial: '02' }] };

test.each([
  ['the host by its name', { name: 'a', serial: '02' }, 'a', undefined],
  ['the host by a login', { name: 'a', serial: '02' }, 'root@x', undefined],
  ['a host revoked by its removal', { name: 'b', serial: '01' }, 'root@x', undefined],
  ['another host', { name: 'a', serial: '02' }, 'b', 'a instead of b'],
  ['a bare host', { name: '', cluster: '' }, 'a', 'a host that is not in any cluster'],
  ['another cluster', { name: 'a', cluster: 'theirs' }, 'a', 'a in another cluster'],
  [
    'an earlier host of that name',
    { name: 'a', serial: '01' },
    'root@x',
    expect.stringContaining('a former host named a'),
  ],
  [
    'a host without its certificate',
    { name: 'a' },
    'root@x',
    expect.stringContaining('a former host named a'),
  ],
])('checks a login that reaches %s', (_, found, given, wrong) => {
  expect(wrongHost({ cluster: 'ours', serial: undefined, ...found }, given, known)).toEqual(wrong);
});
