import { expect, test } from 'vitest';
import { crashText } from './crash-text.ts';

test.each([
  [
    'Get "https://registry.example.com/v2/": dial tcp: lookup registry.example.com on 10.0.0.2:53: no such host',
    'registry.example.com: no such host',
  ],
  [
    'Head "http://10.0.0.9:5000/v2/shop/manifests/1": dial tcp 10.0.0.9:5000: connect: connection refused',
    '10.0.0.9:5000: connection refused',
  ],
  [
    'toomanyrequests: You have reached your pull rate limit.',
    'toomanyrequests: You have reached your pull rate limit.',
  ],
])('shortens a registry connection error to the host and root cause: %s', (said, text) => {
  expect(crashText({ code: 'image-unreachable', said })).toBe(`failed to pull image: ${text}`);
});

test.each([
  [{ status: 137, signal: 'SIGKILL', line: 'Killed' }, 1, 'out of memory'],
  [{}, 2, 'out of memory twice'],
  [{ status: 3, line: 'the import has failed' }, 1, 'out of memory, then exit 3: the import has failed'],
  [{ status: 0 }, 3, 'out of memory 3 times, then exit 0'],
])("an OOM kill does not hide the main process's exit status: %o", (end, count, text) => {
  expect(crashText({ code: 'out-of-memory', ...end }, count)).toBe(text);
});
