import { expect, test } from 'vitest';
import { cellQuestions, type QuestionName } from './cell-questions.ts';

const foreign = (text: string): string => `{"kind":"volume","ask":{"action":"foreign","foreign":${text}}}`;

/** Cells on older releases depend on these wire formats. */
test.each<[QuestionName, object, string]>([
  ['doing', { instanceGuid: 'i' }, '{"kind":"consoles","instanceGuid":"i","doing":true}'],
  ['usage', {}, '{"kind":"stats","kept":{}}'],
  ['usage', { of: ['i'] }, '{"kind":"stats","kept":{"of":["i"]}}'],
  ['images', {}, '{"kind":"images"}'],
  ['removeImage', { id: 'x' }, '{"kind":"removeImage","id":"x"}'],
  ['heldImage', { image: 'a' }, '{"kind":"image","image":"a","inRegistry":false}'],
  [
    'registryImage',
    { image: 'a', sources: [] },
    '{"kind":"image","image":"a","inRegistry":true,"sources":[]}',
  ],
  ['imageCopies', { images: ['a'] }, '{"kind":"imageCopy","action":"list","images":["a"]}'],
  ['login', { source: {} }, '{"kind":"login","source":{}}'],
  ['connections', {}, '{"kind":"connections"}'],
  ['listening', { instanceGuid: 'i' }, '{"kind":"listening","instanceGuid":"i"}'],
  ['listeners', { ports: [] }, '{"kind":"listeners","ports":[]}'],
  ['requests', {}, '{"kind":"requests"}'],
  ['address', { wanted: {} }, '{"kind":"address","wanted":{}}'],
  ['setReady', { setId: 's' }, '{"kind":"volume","ask":{"action":"ready","setId":"s"}}'],
  ['dataOwner', { setId: 's' }, '{"kind":"volume","ask":{"action":"joined","setId":"s"}}'],
  ['keptData', { action: 'list' }, '{"kind":"volume","ask":{"action":"kept","kept":{"action":"list"}}}'],
  ['engineSurvey', { volumes: [] }, foreign('{"action":"survey","volumes":[]}')],
  ['adoptVolume', { volume: 'v' }, foreign('{"action":"adopt","volume":"v"}')],
  ['swarmSecret', { secret: 's' }, foreign('{"action":"secret","secret":"s"}')],
])('keeps the wire format of %s with %j', (name, params, text) => {
  expect(JSON.stringify(cellQuestions[name].request(params as never))).toBe(text);
});
