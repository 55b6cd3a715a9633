/** Waits for a real cluster to catch up after a fault or a restart, so that a test can then read its state just once. */
import { equal, ok } from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { metricsPath } from '../../src/api/paths.ts';
import type { Client } from '../../src/client/client.ts';
import { eventually } from './wait.ts';

const requestTimeoutMs = 10_000;

export interface RunningAgent {
  readonly name: string;
  /** Talks only to this agent. Undefined if it is not a server. */
  readonly client: Client | undefined;
}

export const isRunning = ({ process }: { readonly process?: ChildProcess | undefined }): boolean =>
  process?.exitCode === null && process.signalCode === null;

/**
 * Resolves when the running servers agree on a running leader and have all seen every earlier write, and exactly the
 * running cells are registered and connected to each of them.
 * @param listRunning called for each attempt, because agents may still be starting or changing roles
 */
export async function settled(listRunning: () => readonly RunningAgent[]): Promise<void> {
  let revision: number | undefined;

  await eventually('the cluster has settled', async () => {
    const running = listRunning();
    const servers = running.flatMap(({ name, client }) => (client === undefined ? [] : { name, client }));
    const signal = AbortSignal.timeout(requestTimeoutMs);
    const views = await Promise.all(servers.map(({ client }) => client.call('status', {}, { signal })));
    const leader = views[0]?.leader?.server;
    ok(
      servers.some(({ name }) => name === leader),
      'no running server is the leader',
    );
    for (const view of views) {
      equal(view.stale, '');
      equal(view.leader?.server, leader);
      equal(view.cells.present, running.length, `${view.server} sees ${view.cells.present} cells`);
    }

    // Capture the target revision only once, because a busy cluster never stops writing.
    revision ??= Math.max(...views.map((view) => view.revision));
    for (const view of views) ok(view.revision >= revision, `${view.server} is behind revision ${revision}`);

    // A restarted cell is still present from its previous run, so check its connections too.
    for (const { name, client } of servers) {
      const metrics = await text(client.download(metricsPath, { signal }));
      const connected = Number(/^skep_server_cell_sessions (\d+)$/m.exec(metrics)?.[1]);
      equal(connected, running.length, `${connected} cells are connected to ${name}`);
    }
  });
}
