import { expect, test } from 'vitest';
import { chooseProxy, type Environment, proxyVariables } from './proxy.ts';

const choose = (url: string, environment: Environment) => chooseProxy(new URL(url), environment)?.href;

test.each([
  ['https://a.test', {}, undefined],
  ['https://a.test', { HTTPS_PROXY: 'http://p:1' }, 'http://p:1/'],
  ['https://a.test', { HTTPS_PROXY: 'ann:pw@p:1' }, 'http://ann:pw@p:1/'],
  ['https://a.test', { HTTPS_PROXY: 'http://p:1', https_proxy: 'http://q:1' }, 'http://q:1/'],
  ['https://a.test', { HTTP_PROXY: 'http://p:1' }, undefined],
  ['http://a.test', { HTTPS_PROXY: 'http://p:1' }, undefined],
  ['http://a.test', { HTTP_PROXY: 'http://p:1' }, 'http://p:1/'],
])('%s with %j uses proxy %s', (url, environment, proxy) => expect(choose(url, environment)).toBe(proxy));

test.each([
  ['localhost', '', true],
  ['127.0.0.9:5000', '', true],
  ['[::1]', '', true],
  ['127.example.test', '', false],
  ['a.test', '*', true],
  ['a.test', 'b.test, A.test', true],
  ['x.a.test', 'a.test', true],
  ['x.a.test', '.a.test', true],
  ['x.a.test', '*.a.test:443', true],
  ['xa.test', 'a.test', false],
  ['a.test:8443', 'a.test:443', false],
  ['10.1.2.3', '10.0.0.0/8', true],
  ['10.1.2.3', '10.1.2.3:443', true],
  ['10.1.2.3', '2.3,10.2.0.0/16,fd00::/8,10.0.0.0/99', false],
  ['[fd00::1]', 'fd00::/8', true],
  ['[fd00::1]', 'fd00:0::1', true],
  ['[fd00::1]', '[fd00::1]:443', true],
])('%s with NO_PROXY=%s bypasses the proxy: %s', (host, NO_PROXY, isDirect) => {
  expect(choose(`https://${host}`, { HTTPS_PROXY: 'p:1', NO_PROXY }) === undefined).toBe(isDirect);
});

test.each(['socks5://ann:s3cret@p:1', 'http://ann:s3cret@', 'http://ann:12/s3cret@p:1', 'ann:s3cret%@p:1'])(
  'rejects the proxy %s without revealing its password',
  (HTTPS_PROXY) => {
    expect(() => choose('https://a.test', { HTTPS_PROXY })).toThrow(/^HTTPS_PROXY .* not valid(?!.*s3cret)/);
  },
);

test('proxyVariables returns only non-empty proxy variables', () => {
  const own = { HTTPS_PROXY: 'p:1', http_proxy: 'p:2', NO_PROXY: 'a' };
  expect(proxyVariables({ ...own, TOKEN: 'x', https_proxy: '' })).toEqual(own);
});
