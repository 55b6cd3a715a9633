/** Remembers how this user logs in to each host of a cluster, in `~/.config/skep/logins/CLUSTER.json`. */
import { existsSync, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { readJson } from '../../base/core/read-json.ts';
import { writeDurablySync } from '../../base/durable.ts';
import { readText } from '../../base/read-text.ts';
import type { Io } from '../terminal/io.ts';

function fileOf({ env }: Io, clusterId: string): string {
  const base = env['XDG_CONFIG_HOME'] || join(env['HOME'] || homedir(), '.config');
  return join(base, 'skep', 'logins', `${encodeURIComponent(clusterId)}.json`);
}

/** Maps host names to SSH destinations. A corrupt file is treated as empty. */
export function loginsOf(io: Io, clusterId: string): ReadonlyMap<string, string> {
  const file = fileOf(io, clusterId);
  const known = existsSync(file)
    ? readJson(z.record(z.string(), z.string()), readText(file, io.readBytes))
    : undefined;
  return new Map(Object.entries(known ?? {}));
}

export function rememberLogins(io: Io, clusterId: string, more: Iterable<readonly [string, string]>): void {
  const file = fileOf(io, clusterId);
  const all = Object.fromEntries([...loginsOf(io, clusterId), ...more]);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeDurablySync(file, `${JSON.stringify(all, null, 2)}\n`, { draft: `${file}.${process.pid}.new` });
}
