/**
 * Collects the Docker log files in a directory, checking each line for one secret to redact, and prints the cost. Like
 * journald, it runs in its own process. In the benchmark's process, garbage collection would also scan the synthetic
 * lines.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { hiderOf } from '../../src/agent/core/hide-secrets.ts';
import { CellLogs } from '../../src/agent/logs/cell-logs.ts';
import type { Container } from '../../src/agent/runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { paceCollections } from '../../src/base/node/own-process.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { eventually } from '../../test/kit/wait.ts';

const [folder = ''] = process.argv.slice(2);
const hide = hiderOf([{ kind: 'secret', name: 'db', text: 'not-in-any-line' }]);
const running = readdirSync(folder).map(
  (id, index) =>
    ({ id, state: 'exited', identity: { kind: 'lrp', guid: 'web', index, instanceGuid: id } }) as Container,
);
const stop = new AbortController();
paceCollections();
const before = process.cpuUsage();
const store = new CellLogs({
  directory: join(folder, 'logs'),
  runtime: {
    inspect: () => Promise.resolve(undefined),
    logPlace: (id) =>
      Promise.resolve({
        hasLog: true,
        isRunning: false,
        createdAt: 1,
        file: { path: join(folder, id), maxFiles: 3 },
      }),
    logs() {
      throw new Error('the collector must read the files');
    },
  },
  secrets: { hider: () => hide, storedLogHider: () => Promise.resolve(hide) },
  clock: systemClock,
  log: silentLog,
  signal: stop.signal,
  settings: () => ({ logDays: 14, logDiskPercent: 50 }),
  applicationOf: () => 'default',
  onTrouble: () => undefined,
});
try {
  store.observe(running);
  const all = await eventually('all lines are stored', async () => {
    const found = await store.list();
    if (found.filter(({ isEnded }) => isEnded).length < running.length) throw new Error('some logs are open');
    await store.flush(found.map(({ key }) => key));
    return found;
  });
  const { user, system } = process.cpuUsage(before);
  const lines = all.reduce((sum, { next }) => sum + next, 0);
  process.stdout.write(JSON.stringify({ cpuMs: (user + system) / 1_000, lines }));
} finally {
  stop.abort();
  await store.done;
}
