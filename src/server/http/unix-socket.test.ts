import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { because, noRoot } from '../../../test/kit/skips.ts';

const nobody = 65_534;

test.skipIf(because(noRoot)).each([
  ['root shares its socket with the group', 0, { uid: 0, gid: 1 }, 0o1730],
  [
    'another user starts without sharing its socket, even if the group exists',
    nobody,
    { uid: nobody, gid: nobody },
    0o700,
  ],
])('an agent running as %s', (_, user, owner, proofMode) => {
  // TMPDIR may be inaccessible to other users.
  const folder = mkdtempSync('/tmp/skep-socket-');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o777);
  // GID 1 exists on every Linux distribution, as `daemon` or `bin`.
  const socketGroup = spawnSync('getent', ['group', '1'], { encoding: 'utf8' }).stdout.split(':')[0];
  const script = `
    import { createServer } from 'node:http';
    import { localTickets } from './local-tickets.ts';
    import { groupIdOf, listenUnix } from './unix-socket.ts';
    process.setgid(${user}); process.setuid(${user});
    localTickets({ folder: '${folder}/proof', groupId: groupIdOf('${socketGroup}') });
    await listenUnix(createServer(), '${folder}/socket', { socketGroup: '${socketGroup}' });
    process.kill(process.pid, 'SIGKILL');`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const;
  expect(spawnSync(process.execPath, ['--input-type=module', '-e', script], options).stderr).toBe('');
  expect(statSync(join(folder, 'socket'))).toMatchObject(owner);
  expect(statSync(join(folder, 'proof'))).toMatchObject(owner);
  expect(statSync(join(folder, 'proof')).mode & 0o7777).toBe(proofMode);
});
