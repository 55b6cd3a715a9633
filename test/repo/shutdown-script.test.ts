/** packaging/shutdown.sh, with stand-ins for systemctl and docker. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const docker = `case $1 in
ps) echo any ;;
inspect) printf '0 0 60000 db\\n1 -1 0 vpn\\n1 0 1500 web\\n' ;;
stop) [ "$4" != web ] || sleep 0.2; echo "$4 $3" >>stopped ;;
esac`;

test.each([
  ['stopping', 'web 2\nvpn 0\ndb 60\n'],
  ['running', ''],
])('while the system is %s, it stops %j', (state, stopped) => {
  const cwd = mkdtempSync(join(tmpdir(), 'skep-shutdown-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const files = { docker: `#!/bin/sh\n${docker}`, systemctl: `#!/bin/sh\necho ${state}`, stopped: '' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text, { mode: 0o755 });

  const script = join(import.meta.dirname, '../../packaging/shutdown.sh');
  execFileSync('sh', [script, '/dev/null'], { cwd, env: { PATH: `${cwd}:/usr/bin:/bin` } });
  expect(readFileSync(join(cwd, 'stopped'), 'utf8')).toBe(stopped);
});
