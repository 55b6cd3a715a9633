import { expect, test } from 'vitest';
import { reportsFullTarget } from '../../../api/backups/damage.ts';
import { isOnNetworkDisk, lastingFailure, resticFailure, resticVariables } from './restic-text.ts';

test.each([
  ['Fatal: EOF', '@@@\nHost key verification failed.\r\n', 'host key that does not match'],
  ['Fatal: EOF', 'bak@nas: Permission denied (publickey).\r\n', 'rejected the SSH key'],
  ['Fatal: EOF', 'ssh: connect to host nas port 22: Connection refused\r\n', 'port 22: Connection refused'],
  [
    'Fatal: unable to open config file: Stat: Access Denied.\nIs there a repository',
    '',
    'rejected the access key',
  ],
  [
    'Fatal: unable to open config file: Lstat: file does not exist\nIs there',
    '',
    'does not contain a repository',
  ],
  [
    'Fatal: unable to open config file: Stat: The specified bucket does not exist.',
    '',
    'does not contain a repository',
  ],
  ['ignoring error for /data/x: no space\nFatal: There were 1 errors\n', '', 'no space; There were 1 errors'],
  [
    '{"message_type":"exit_error","code":1,"message":"it is odd\\nmain.open\\n\\t/a.go:1"}\n',
    '',
    'T: it is odd',
  ],
  ['{"message_type":"error","error":{"message":"read x: bad"},"item":"x"}\n', '', 'T: error: read x: bad'],
])('explains restic error %j with ssh output %j', (said, sshSaid, meaning) => {
  expect(resticFailure('T', said, sshSaid).message).toContain(meaning);
});

test.each([
  [
    'Stat(<config/0000000000>)',
    'Stat: The specified bucket does not exist',
    'T does not contain a repository',
  ],
  ['Stat(<config/0000000000>)', 'Stat: dial tcp: connection refused', 'connection refused'],
  ['Save(<data/12>)', 'The request signature we calculated does not match', 'T rejected the access key'],
  ['Save(<data/12>)', 'write /x: no space left on device', 'no space left'],
  ['Save(<data/12>)', 'client.PutObject: Bucket quota exceeded', 'no space left'],
  // An interrupted upload would leave a temporary file that nothing deletes.
  ['Save(<data/12>)', 'Write: sftp: "Failure" (SSH_FX_FAILURE)', 'it continues'],
  ['Save(<data/12>)', 'dial tcp: connection refused', 'it continues'],
])('decides whether to abort when restic retries %s after: %s', (request, reason, meaning) => {
  const line = `${request} returned error, retrying after 1.2s: ${reason}`;
  expect(lastingFailure('T', line, () => '')?.message ?? 'it continues').toContain(meaning);
});

test.each([
  ['Write: sftp: "Failure" (SSH_FX_FAILURE)', true],
  ['sftp: no space left on device', true],
  ['server response unexpected: 507 Insufficient Storage (507)', true],
  ['client.PutObject: Bucket quota exceeded', true],
  ['client.PutObject: Storage backend has reached its minimum free drive threshold.', true],
  ['client.PutObject: Cannot upload files, storage cap exceeded.', true],
  ['write /mnt/all/store/data/12/12-tmp-3: no space left on device', true],
  ['write /tmp/restic-temp-pack-1: no space left on device', false],
  ['write /var/lib/skep/cache/ab/data/12: disk quota exceeded', false],
])("tells a full target from the host's own full disk: %s", (reason, isTarget) => {
  const error = resticFailure('/mnt/all/store', `Fatal: unable to save snapshot: ${reason}`);
  expect([error.code, reportsFullTarget(error)]).toEqual(['InsufficientResources', isTarget]);
});

test('aborts a restore at the first damaged file and reports it', () => {
  const line = 'ignoring error for /data/f15: ciphertext verification failed';
  expect(lastingFailure('T', line, () => '')?.message).toMatch(/at T is damaged: cannot decrypt \/data\/f15/);
});

test("an S3 target never falls back to the host's credentials", () => {
  expect(() => resticVariables({ kind: 's3', host: 'h', url: 'https://h/b' }, { password: 'p' })).toThrow(
    'access key',
  );
});

test.each([
  ['/mnt/my nas/db', true],
  ['/mnt/my nas2/db', false],
  ['/mnt/my nas/usb/db', false],
  ['/var/backups', false],
])('%s is on a network disk: %s', (path, expected) => {
  const mounts = [
    '1 0 8:1 / / rw - ext4 /dev/sda1 rw',
    '2 1 0:50 / /mnt/my\\040nas rw shared:1 - nfs4 nas:/x rw',
    '3 2 8:17 / /mnt/my\\040nas/usb rw - ext4 /dev/sdb1 rw',
  ];
  expect(isOnNetworkDisk(mounts.join('\n'), path)).toBe(expected);
});
