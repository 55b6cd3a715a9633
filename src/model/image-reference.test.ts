import { expect, test } from 'vitest';
import { desiredLrpSchema, desiredLrpSpecSchema, desireLrp } from './desired-lrp.ts';
import { fullImageName, splitImage } from './image-name.ts';
import { imageProblem } from './image-reference.ts';
import { desireTask, taskSchema, taskSpecSchema } from './task.ts';
import { workloadShape } from './workload.ts';

const digest = `sha256:${'0a'.repeat(32)}`;

test.each([
  'nginx',
  'nginx:1.27',
  'library/nginx',
  'localhost/x',
  'localhost:5000/team/app:2',
  'Registry.example.org:5000/team/app_1/x.y--z:V2.0_a-b',
  '127.0.0.1:5000/x',
  `ghcr.io/a/b@${digest}`,
  `ghcr.io/a/b:1@${digest}`,
  'f'.repeat(64),
  digest,
])('accepts %s, as do older releases', (image) => {
  expect(imageProblem(image)).toBeUndefined();
  expect(workloadShape.image.safeParse(image).success).toBe(true);
});

test.each([
  ['http://localhost:5000/x:1', 'must not include the scheme "http://": use "localhost:5000/x:1"'],
  [
    'https://hub.example.org//Team/App/',
    'must not include the scheme "https://": use "hub.example.org/team/app"',
  ],
  ['bug-box:1/', 'has an extra "/": use "bug-box:1"'],
  ['a//b', 'has an extra "/": use "a/b"'],
  ['Nginx:1.27', 'has uppercase letters in "Nginx": use "nginx:1.27"'],
  ['x/./y', 'has an invalid path component ".": use a reference such as "nginx:1.27"'],
  ['x/../../info', 'has an invalid path component "..": use a reference such as "nginx:1.27"'],
  ['my_host:5000/x', 'has an invalid registry "my_host:5000"'],
  ['nginx:', 'has an invalid tag ""'],
  ['nginx@sha256:12', 'has an invalid digest (expected "sha256:" and 64 hex digits)'],
  ['two words', 'has an invalid path component "two words"'],
  ['a'.repeat(256), 'has a name longer than 255 characters'],
])('rejects %s with an explanation', (image, problem) => {
  expect(imageProblem(image)).toContain(problem);
  expect(desiredLrpSpecSchema.safeParse({ guid: 'web', image }).success).toBe(false);
  expect(taskSpecSchema.safeParse({ guid: 'job', image }).success).toBe(false);
});

test('still reads stored records with an invalid image reference', () => {
  const image = 'http://localhost:5000/x:1';
  const lrp = { ...desireLrp(desiredLrpSpecSchema.parse({ guid: 'web', image: 'x' }), 1, 'e'), image };
  const task = { ...desireTask(taskSpecSchema.parse({ guid: 'job', image: 'x' }), 1), image };
  expect(desiredLrpSchema.parse(lrp)).toEqual(lrp);
  expect(taskSchema.parse(task)).toEqual(task);
});

test('splits a reference into name, tag and digest', () => {
  expect(splitImage('h:5000/a')).toEqual({ name: 'h:5000/a', tag: undefined, digest: undefined });
  expect(splitImage(`h:5000/a:1@${digest}`)).toEqual({ name: 'h:5000/a', tag: '1', digest });
});

test.each([
  ['nginx', 'docker.io/library/nginx:latest'],
  ['docker.io/nginx:1', 'docker.io/library/nginx:1'],
  ['index.docker.io/library/nginx:1', 'docker.io/library/nginx:1'],
  ['team/app', 'docker.io/team/app:latest'],
  ['docker.io/team/app:2', 'docker.io/team/app:2'],
  ['localhost/app', 'localhost/app:latest'],
  ['hub.example.org:5000/app:2', 'hub.example.org:5000/app:2'],
  [`nginx:1@${digest}`, `docker.io/library/nginx@${digest}`],
  [digest, digest],
  ['f'.repeat(64), `sha256:${'f'.repeat(64)}`],
])('normalizes %s to %s', (image, full) => {
  expect(fullImageName(image)).toBe(full);
});
