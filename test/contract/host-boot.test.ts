import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../kit/e2e-cluster.ts';

test("in a container, a service whose sandbox hides the boot ID still reports the container's boot", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-boot-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));

  const source = new URL('../../src/base/host-boot.ts', import.meta.url);
  const report = `import('${source.href}').then(({ hostBootHere }) => console.log(hostBootHere()))`;
  const init = `cd "$1" && echo container >id && mount --bind id /proc/sys/kernel/random/boot_id &&
    unshare --mount sh -c 'umount /proc/sys/kernel/random/boot_id && "$0" -e "$1"' "$2" "$3"; exit $?`;
  const words = [
    '--pid',
    '--fork',
    '--mount-proc',
    'sh',
    '-c',
    init,
    'sh',
    directory,
    process.execPath,
    report,
  ];

  const { stdout } = await run('unshare', words, { deadlineMs: 60_000 });
  expect(stdout).toMatch(/^container-\d+\n$/);
});
