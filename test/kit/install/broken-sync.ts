import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

/**
 * Makes `sync` fail with `ARGUMENTS: Input/output error` until the test ends, which reveals the code that waits for it.
 */
export function breakSync(): void {
  const folder = mkdtempSync(join(tmpdir(), 'skep-sync-'));
  writeFileSync(join(folder, 'sync'), '#!/bin/sh\necho "$*: Input/output error" >&2; exit 1', {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
}
