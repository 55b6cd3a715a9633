import { expect, test } from 'vitest';
import { proxyCheck } from './proxy-doctor.ts';

const built = (version: string, lua = '+LUA') =>
  proxyCheck({ found: `HAProxy version ${version} 2026/10/17\nFeature list : +LIBCRYPT ${lua} +OPENSSL\n` });

test("the doctor reports an HAProxy build's limitations and how to fix them", () => {
  expect(built('3.0.11-1+deb13u4')).toEqual({ id: 'network.haproxy', verdict: 'ok', value: '3.0.11' });
  expect(built('2.6.12-1+deb12u4')).toMatchObject({
    verdict: 'warn',
    value: expect.stringMatching(/2\.6\.12, a truncated .*appears complete over HTTP\/2/),
    remedy: expect.stringContaining('install HAProxy 3'),
  });
  expect(built('3.2.1', '-LUA')).toMatchObject({
    verdict: 'warn',
    value: expect.stringContaining('without Lua'),
  });
  expect(proxyCheck({ missing: 'haproxy is not installed' }).verdict).toBe('unknown');
});
