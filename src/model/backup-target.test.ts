import { expect, test } from 'vitest';
import { backupTargetSchema, parseTarget, targetKey } from './backup-target.ts';

test.each([
  ['/var/backups/skep/my data', { kind: 'folder', path: '/var/backups/skep/my data' }],
  ['sftp:bak@NAS:/srv/db', { kind: 'sftp', user: 'bak', host: 'nas', port: 22, path: '/srv/db' }],
  ['sftp://bak@nas:2222//srv/db', { kind: 'sftp', user: 'bak', host: 'nas', port: 2222, path: '/srv/db' }],
  ['sftp://bak@[fd00::1]/db', { kind: 'sftp', user: 'bak', host: 'fd00::1', port: 22, path: 'db' }],
  ['s3:s3.example.com/b/db', { kind: 's3', host: 's3.example.com', url: 'https://s3.example.com/b/db' }],
  ['s3:http://10.0.0.5:9000/b', { kind: 's3', host: '10.0.0.5', url: 'http://10.0.0.5:9000/b' }],
])('parses %s', (text, target) => {
  expect(parseTarget(text)).toEqual(target);
});

test.each([
  '',
  '/',
  'backups',
  '--password-command=id',
  '/var/backups/skep/../../../etc',
  '/var/backups\n/x',
  'sftp:-oProxyCommand=id@nas:/x',
  'sftp:bak@-oProxyCommand=id:/x',
  'sftp:bak@nas\nProxyCommand id:/x',
  'sftp:bak@%h:/x',
  'sftp:nas:/x',
  'sftp://bak:secret@nas/x',
  'sftp://bak@nas:65536/x',
  's3:https://key:secret@host/b',
  's3:host',
  'rclone:remote:x',
  'rest:http://host/x',
])('rejects %j', (text) => {
  expect(backupTargetSchema.safeParse(text).success).toBe(false);
});

test('equivalent targets have the same key', () => {
  expect(targetKey('sftp:bak@nas:/srv/db')).toBe(
    targetKey(backupTargetSchema.parse('sftp://bak@NAS:22//srv/db/')),
  );
  expect(targetKey('sftp:bak@nas:/srv/db')).not.toBe(targetKey('sftp:bak@nas:srv/db'));
});

test.each(['sftp://u@nas:23/./backups', 'sftp:u@nas:./backups'])(
  'treats %s as relative to the home directory',
  (text) => {
    expect(parseTarget(backupTargetSchema.parse(text))).toMatchObject({ kind: 'sftp', path: 'backups' });
  },
);
