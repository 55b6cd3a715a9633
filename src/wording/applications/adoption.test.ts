import { expect, test } from 'vitest';
import type { DockerVolume, Survey } from '../../api/applications/foreign-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { type Adoptable, adoptionsOf, type Choices } from './adoption.ts';

/** `a:v*2` is volume v on cell a, in use by slot 2. `a?` is an unresponsive cell. */
function surveyOf(text: string, more: Partial<DockerVolume> = {}): Survey {
  const survey: Survey = { cells: [], silent: [] };
  for (const word of text.split(' ').filter(Boolean)) {
    const [cell = '', name, slot] = word.split(/[:*?]/);
    const cellId = cell as CellId;
    const users = slot === undefined ? [] : [{ name: 'old', slot: Number(slot) || undefined }];
    const volumes = [{ name: name ?? '', isPlain: true, bytes: 1, users, isAwaited: false, ...more }];
    if (name === '') survey.silent.push({ cellId, why: 'it is down' });
    else survey.cells.push({ cellId, hostname: `host${cell}`, nodeId: `id${cell}`, volumes });
  }
  return survey;
}

const entry: Adoptable = { domain: 'shop', name: 'data', pattern: 'v', each: undefined, used: [] };
const decide = (survey: Survey, more: Partial<Adoptable> & Choices = {}): string =>
  adoptionsOf({ ...entry, ...more }, survey, more)
    .map(({ name, cellId }) => `${name}=${cellId}`)
    .sort()
    .join(' ');
const slots = { pattern: 'v-{{.Task.Slot}}', each: 2 };

test.each<[string, Partial<Adoptable> & Choices, string]>([
  ['a:other', {}, ''],
  ['a:v', {}, 'data=a'],
  ['a:v b:v* c:v', {}, 'data=b'],
  ['a:v b:v*', { adopt: { data: 'a' } }, 'data=a'],
  ['a? b:v*', {}, 'data=b'],
  ['a? b:v', { empty: ['data'] }, ''],
  ['a:v-1 b:v-1*1 a:v-2 c:v-3 c:v-x', slots, 'data.0=b data.1=a data.2=c'],
  ['a:v-1 a:v-2', { ...slots, used: ['data.0'] }, 'data.1=a'],
  ['a:v b:v', { each: 'cell' }, 'data.a=a data.b=b'],
  ['a:v-ida a:v-idb', { ...slots, each: 'cell' }, 'data.a=a'],
  ['a:hosta-v b:hosta-v', { pattern: '{{ .Node.Hostname }}-v', each: 'cell' }, 'data.a=a'],
  ['a:v*2 b:v c:v*1', { each: 2 }, 'data.0=c data.1=a'],
  ['a:v b:v c:v', { each: 2, adopt: { 'data.0': 'c', 'data.1': 'b' } }, 'data.0=c data.1=b'],
])('the adoption decision for %s with %j is "%s"', (text, more, expected) => {
  expect(decide(surveyOf(text), more)).toBe(expected);
});

test.each<[string, Partial<Adoptable>, RegExp]>([
  ['a:v b:v', {}, /multiple Docker volumes .* shop\/data: v on a \(.*; v on b/],
  ['a:v* b:v*', {}, /multiple Docker volumes .*used by old/],
  ['a:v-2 b:v-2', slots, /multiple Docker volumes .* shop\/data.1/],
  ['a:v b:v c:v', { each: 2 }, /multiple Docker volumes/],
  ['a?', {}, /host a may have Docker volume v/],
  ['a? b:v', {}, /host a may have/],
  ['a? b:v-1*1', slots, /host a may have/],
  ['a? b:v*', { each: 'cell' }, /host a may have/],
])('rejects adoption for %s with %j', (text, more, words) => {
  expect(() => decide(surveyOf(text), more)).toThrow(words);
});

test('a Docker volume with a driver, or of another application, is refused', () => {
  expect(() => decide(surveyOf('a:v', { isPlain: false }))).toThrow('uses a driver');
  const set = { id: 's', volumeId: 'v', domain: 'blog', name: 'data' };
  expect(() => decide(surveyOf('a:v', { set }))).toThrow('already been adopted as volume blog/data');
  expect(decide(surveyOf('a:v', { set: { ...set, domain: 'shop' } }))).toBe('data=a');
});
