import { describe, expect, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { type DesiredLrpInput, desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { changeOf, type NamedFields, unknownNames } from './update-change.ts';

const nothing: NamedFields = { given: {}, reset: [], envRm: [], labelRm: [] };
const spec: DesiredLrpInput = {
  guid: 'web',
  image: 'web:1',
  memoryMb: 512,
  entrypoint: ['/bin/web'],
  action: { kind: 'run', args: ['serve'], user: 'www' },
  env: [
    { name: 'A', value: '1' },
    { name: 'B', value: '2' },
  ],
  labels: { team: 'a', tier: 'x' },
  ports: [80],
  placement: { os: 'linux', tags: ['edge'] },
  service: { aliases: ['sql'] },
};
const web = buildDesired(desiredLrpSpecSchema.parse(spec));
const change = (named: Partial<NamedFields>) => changeOf(web, { ...nothing, ...named });

describe('changeOf', () => {
  test('is empty when no fields are given', () => expect(change({})).toEqual({}));

  test.each<[string, Partial<NamedFields>, object]>([
    ['replaces a field', { given: { ports: [81], memoryMb: 64 } }, { ports: [81], memoryMb: 64 }],
    [
      'replaces one variable and keeps the others',
      {
        given: {
          env: [
            { name: 'A', value: '9' },
            { name: 'C', value: '3' },
          ],
        },
      },
      {
        env: [
          { name: 'A', value: '9' },
          { name: 'B', value: '2' },
          { name: 'C', value: '3' },
        ],
      },
    ],
    [
      'sets each service setting through its own option',
      { given: { service: { name: 'db' } } },
      { service: { aliases: ['sql'], name: 'db' } },
    ],
    ['removes a service setting', { reset: ['service.aliases', 'expose'] }, { service: {}, expose: null }],
    ['removes a variable', { envRm: ['A'] }, { env: [{ name: 'B', value: '2' }] }],
    [
      'clears all variables, then adds one',
      { reset: ['env'], given: { env: [{ name: 'Z', value: '' }] } },
      { env: [{ name: 'Z', value: '' }] },
    ],
    [
      'adds and removes labels',
      { labelRm: ['team'], given: { labels: { new: '1' } } },
      { labels: { tier: 'x', new: '1' } },
    ],
    [
      'keeps the user when the command changes',
      { given: { action: { kind: 'run', args: ['x'] } } },
      { action: { kind: 'run', args: ['x'], user: 'www' } },
    ],
    [
      "reverts to the image's command and user",
      { reset: ['action.args', 'action.user'] },
      { action: { kind: 'run', args: [] } },
    ],
    ["reverts to the image's entrypoint", { reset: ['entrypoint'] }, { entrypoint: null }],
    ['resets a limit to its default', { reset: ['memoryMb'] }, { memoryMb: 128 }],
  ])('%s', (_, named, expected) => expect(change(named)).toEqual(expected));

  test('changes only the given placement rules', () => {
    expect(change({ given: { placement: { maxPerCell: 1 } }, reset: ['placement.tags'] })).toEqual({
      placement: { ...web.placement, tags: [], maxPerCell: 1 },
    });
    expect(change({ reset: ['placement.os'] }).placement).not.toHaveProperty('os');
  });

  test('reports unknown names to remove and suggests corrections', () => {
    const lines = unknownNames(web, { ...nothing, envRm: ['A', 'NOPE'], labelRm: ['taem'] });
    expect(lines).toEqual(['--env-rm: NOPE not found', '--label-rm: taem not found; did you mean "team"?']);
  });
});
