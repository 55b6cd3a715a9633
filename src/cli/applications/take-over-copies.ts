/** Has a host copy a Compose project's data into volumes: most of it while the project runs, and the rest once it stops. */

import { json } from 'node:stream/consumers';
import { caughtUpText } from '../../api/applications/compose-projects.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { dataOf, silenceMaxMs } from '../../api/volumes/backup-asks.ts';
import type { ImportQuery } from '../../api/volumes/backup-routes.ts';
import { allEnded } from '../../base/all-ended.ts';
import { SkepError } from '../../base/core/errors.ts';
import { incoming } from '../../base/incoming.ts';
import type { DataCopy } from '../../compose/take-over/copies.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { Cli } from '../session/cli.ts';
import { followJob } from '../volumes/follow-job.ts';

/** Short, because the project is down while its volumes are activated. */
const activationPollMs = 50;

/**
 * The host deletes unfinished copies.
 * @param stopWriters runs after the live passes. Before each stop, it reports the paths that are still mounted, so
 * that the other copies can finish in the meantime
 */
export async function copyData(
  cli: Cli,
  { host, project }: { readonly host: string; readonly project: string },
  copies: readonly DataCopy[],
  stopWriters: (onProgress: (mounted: readonly string[]) => void) => Promise<void>,
): Promise<void> {
  const imports: Awaited<ReturnType<typeof openImport>>[] = [];
  const closeAll = (): void => {
    for (const one of imports) one.close();
  };
  cli.signal.addEventListener('abort', closeAll, { once: true });

  try {
    for (const { volume: name, source, container, title } of copies) {
      cli.note(`Copying ${title} into volume ${project}/${name}`);
      const opened = await openImport(cli, {
        domain: project,
        name,
        cell: host,
        project,
        source,
        container,
        ifNew: false,
      });
      imports.push(opened);
      await opened.catchUp();
    }
    // Picks up what was written while the host copied and hashed the bulk of the data.
    await Promise.all(imports.map((one) => one.catchUp()));

    cli.signal.throwIfAborted();
    await stopWriters((mounted) => {
      for (const one of imports)
        if (one.container === undefined && !mounted.some((path) => isWithin(path, one.source)))
          one.finish().catch(() => undefined);
    });
    await allEnded(imports.map((one) => one.finish()));
    if (copies.length > 0) cli.note('Copied the final changes, and verified the data');
  } catch (error) {
    cli.signal.throwIfAborted();
    throw error;
  } finally {
    cli.signal.removeEventListener('abort', closeAll);
    closeAll();
  }
}

async function openImport(cli: Cli, query: ImportQuery & { readonly source: string }) {
  const { client, io } = cli;
  const socket = await client.openImport(query, cli);
  let requests = 0;
  let caughtUp = Promise.withResolvers<void>();

  const onStatus = (text: string): void => {
    if (text === caughtUpText(requests)) caughtUp.resolve();
  };
  const answer = json(dataOf(incoming(socket, client.address, io.clock, silenceMaxMs), onStatus)) as Promise<{
    jobId: string;
  }>;
  // The next step reports the error. It also explains why a frame could not be sent.
  answer.catch(() => undefined);
  const send = (frame: Uint8Array) => socket.send(frame).catch(() => undefined);

  let finished: Promise<void> | undefined;
  async function finish(): Promise<void> {
    await send(packFrame('control', Buffer.from(JSON.stringify({ kind: 'endInput' }))));
    const { domain, name } = query;
    const { outcome, text } = await followJob(
      { ...cli, note: () => undefined },
      { domain, name },
      (await answer).jobId,
      { everyMs: activationPollMs },
    );
    if (outcome !== 'done')
      throw new SkepError('Unavailable', `could not populate volume ${domain}/${name}: ${text}`);
  }

  return {
    source: query.source,
    container: query.container,
    async catchUp(): Promise<void> {
      requests += 1;
      caughtUp = Promise.withResolvers();
      await send(packFrame('stdin', Buffer.from('pass')));
      await Promise.race([caughtUp.promise, answer]);
    },
    finish: () => (finished ??= finish()),
    close: () => socket.close(1000, 'the stream has ended'),
  };
}
