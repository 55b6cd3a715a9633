import { expect, test } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { causeOf } from '../core/start-error.ts';
import { engineError } from './docker-errors.ts';

const answer = (statusCode: number, message: string) =>
  Object.assign(new Error('…'), { statusCode, json: { message } });
const broken = (code: string) => Object.assign(new Error(`connect ${code} /x.sock`), { code });

test.each([
  [
    answer(500, 'Error processing tar file(exit status 1): unlinkat /etc/hosts: device or resource busy'),
    'ResourceConflict',
    ': /etc/hosts is a mounted file and cannot be replaced',
  ],
  [broken('ENOENT'), 'Unavailable', 'cannot connect to the container engine at /x.sock'],
  [broken('ECONNREFUSED'), 'Unavailable', 'cannot connect to the container engine at /x.sock'],
  [broken('EACCES'), 'Unavailable', 'permission denied while connecting to the container engine at /x.sock'],
  [broken('ECONNRESET'), 'Unavailable', 'connection to the container engine at /x.sock failed'],
  [broken('ERR_STREAM_PREMATURE_CLOSE'), 'Unavailable', 'failed: connect ERR_STREAM_PREMATURE_CLOSE'],
  [
    answer(500, 'OCI runtime create failed: cannot create sandbox: waiting for sandbox to start: EOF'),
    'Internal',
    'cannot create sandbox',
  ],
  [answer(404, 'No such container: abc'), 'ResourceNotFound', 'No such container: abc'],
  [
    answer(404, 'no container with name or ID "abc" found: no such container'),
    'ResourceNotFound',
    'no such container',
  ],
  [answer(404, 'No such image: nginx:9'), 'ResourceNotFound', 'No such image: nginx:9'],
  [
    answer(409, 'Conflict. The container name "/skep-a-0-x" is already in use by container "9f".'),
    'ResourceExists',
    'already in use by container "9f"',
  ],
  [answer(409, 'Container 9f is not running'), 'NotRunning', 'Container 9f is not running'],
  [
    answer(409, 'can only create exec sessions on running containers: container state improper'),
    'NotRunning',
    'cannot x: can only',
  ],
  [answer(409, 'removal of container 9f is already in progress'), 'ResourceConflict', 'already in progress'],
  [
    answer(
      500,
      'driver failed programming external connectivity on endpoint skep-a-0-x (a0b1c2): Bind for 127.0.0.1:8080 failed: port is already allocated',
    ),
    'ResourceConflict',
    'cannot x: a host port is already in use: Bind for 127.0.0.1:8080 failed: port is already allocated',
  ],
  [
    answer(403, 'Address already in use'),
    'ResourceConflict',
    'its IP address is in use by another container',
  ],
  [
    answer(500, '(iptables failed: iptables: No chain/target/match by that name. (exit status 1))'),
    'Internal',
    "the container engine's firewall rules have been removed: (iptables failed",
  ],
  [
    answer(500, 'Error starting userland proxy: listen tcp4 127.0.0.1:80: bind: address already in use'),
    'ResourceConflict',
    'a host port is already in use: Error starting userland proxy',
  ],
  [
    answer(
      400,
      'failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "nope": executable file not found in $PATH: unknown',
    ),
    'InvalidRequest',
    'cannot x: the command cannot be run in this image: exec: "nope": executable file not found in $PATH',
  ],
  [
    answer(
      400,
      'failed to create task for container: OCI runtime create failed: runc create failed: unable to start container process: error during container init: exec: "/x": permission denied: unknown',
    ),
    'InvalidRequest',
    'cannot x: the command cannot be run in this image: exec: "/x": permission denied',
  ],
  [
    answer(
      500,
      'crun: executable file `nope` not found in $PATH: No such file or directory: OCI runtime attempted to invoke a command that was not found',
    ),
    'InvalidRequest',
    'cannot x: the command cannot be run in this image: executable file `nope` not found in $PATH',
  ],
  [
    answer(500, 'crun: open executable: Permission denied: OCI permission denied'),
    'InvalidRequest',
    'cannot x: the command cannot be run in this image: open executable: Permission denied',
  ],
  [
    answer(
      404,
      "pull access denied for a/b, repository does not exist or may require 'docker login': denied: requested access to the resource is denied",
    ),
    'ResourceNotFound',
    'pull access denied for a/b',
  ],
  [
    answer(404, 'manifest for a:b not found: manifest unknown: manifest unknown'),
    'ResourceNotFound',
    'manifest for a:b',
  ],
  [answer(500, 'Get "https://r/v2/": dial tcp: lookup r: no such host'), 'Unavailable', 'no such host'],
  [answer(500, 'toomanyrequests: You have reached your pull rate limit.'), 'Unavailable', 'rate limit'],
  [answer(500, 'write /x: no space left on device'), 'InsufficientResources', 'no space left on device'],
  [
    answer(500, 'unable to find user bob: no matching entries in passwd file'),
    'InvalidRequest',
    'unable to find user bob',
  ],
  [answer(400, 'Minimum memory limit allowed is 6MB'), 'InvalidRequest', 'Minimum memory limit'],
  [answer(500, 'something new'), 'Internal', 'cannot x: something new'],
  [answer(418, 'something newer'), 'Internal', 'cannot x: something newer'],
  [new TypeError('x is not a function'), 'Internal', 'x is not a function'],
  ['text', 'Internal', 'cannot x: text'],
])('translates %s to %s', (error, code, message) => {
  const translated = engineError(error, 'x', '/x.sock');
  expect(translated.code).toBe(code);
  expect(translated.message).toContain(message);
  expect(translated.cause).toBe(error);
});

test('falls back to the error message when the response has no parsed body', () => {
  const error = Object.assign(new Error('(HTTP code 404) no such container - No such container: 9f '), {
    statusCode: 404,
    json: null,
  });
  expect(engineError(error, 'x', '/x.sock').message).toBe('cannot x: No such container: 9f');
});

test('passes a SkepError through unchanged', () => {
  const error = new SkepError('TooLarge', 'over the limit');
  expect(engineError(error, 'x', '/x.sock')).toBe(error);
});

test.each([
  [broken('ENOENT'), 'systemctl enable --now podman.socket'],
  [broken('EACCES'), 'run the agent as root'],
  [broken('ECONNRESET'), 'systemctl status podman; journalctl -u podman'],
  [answer(500, 'toomanyrequests: limit'), 'skep registry login'],
])('the hint for %s does not mention Docker on a Podman socket', (error, words) => {
  const { hint } = engineError(error, 'x', '/run/podman/podman.sock');
  expect(hint).toContain(words);
  expect(hint).not.toContain('docker');
});

test.each([
  ['No such image: nginx:9', { code: 'image-not-found' }],
  ['manifest for nginx:9 not found: manifest unknown', { code: 'image-not-found' }],
  ['pull access denied for a/b, repository does not exist or may require login', { code: 'image-login' }],
  ['toomanyrequests: You have reached your pull rate limit', { code: 'image-login' }],
  ['Get "https://r/v2/": dial tcp: lookup r: no such host', { code: 'image-unreachable' }],
  ['invalid reference format', { code: 'image-name' }],
  ['Bind for 127.0.0.1:8080 failed: port is already allocated', { code: 'port-taken', port: 8080 }],
  ['listen tcp4 0.0.0.0:80: bind: address already in use', { code: 'port-taken', port: 80 }],
  [
    'failed to bind host port for 0.0.0.0:8080:172.19.0.2:80/tcp: address already in use',
    { code: 'port-taken', port: 8080 },
  ],
  ['failed to bind host port 127.0.0.1:53/udp: address already in use', { code: 'port-taken', port: 53 }],
  ['exec: "nope": executable file not found in $PATH', { code: 'command' }],
  ['unable to find user bob: no matching entries in passwd file', { code: 'user' }],
  ['write /x: no space left on device', { code: 'disk-full' }],
  ['Minimum memory limit allowed is 6MB', { code: 'refused' }],
])('derives a structured crash cause from "%s"', (said, cause) => {
  expect(causeOf(engineError(answer(500, said), 'x', '/x.sock'))).toEqual({ ...cause, said });
});

const resolving = 'failed to resolve reference "r.test/a:1"';

test.each([
  [
    `unknown: ${resolving}: unexpected status from HEAD request to http://r.test/v2/a/manifests/1: 503 Service Unavailable`,
    'image-unreachable',
  ],
  ['error from registry: down for maintenance', 'image-unreachable'],
  [`${resolving}: r.test/a:1: not found`, 'image-not-found'],
  ['error from registry: manifest unknown', 'image-not-found'],
  [
    `${resolving}: unexpected status from HEAD request to http://r.test/v2/a/manifests/1: 401 Unauthorized`,
    'image-login',
  ],
  [
    `${resolving}: unexpected status from HEAD request to http://r.test/v2/a/manifests/1: 429 Too Many Requests`,
    'image-login',
  ],
  ['error from registry: access forbidden', 'image-login'],
])('classifies the containerd store error %s', (text, cause) => {
  expect(causeOf(engineError(answer(500, text), 'x', '/x.sock')).code).toBe(cause);
});
