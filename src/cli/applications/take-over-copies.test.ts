import { expect, test } from 'vitest';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { until } from '../../../test/kit/wait.ts';
import { caughtUpText } from '../../api/applications/compose-projects.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { dataOf } from '../../api/volumes/backup-asks.ts';
import { patientIncoming } from '../../base/incoming.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import type { Socket } from '../../base/socket.ts';
import type { Cli } from '../session/cli.ts';
import { copyData } from './take-over-copies.ts';

test('starts each final pass once nothing mounts its source, and reports a failed one', async () => {
  const steps: string[] = [];
  async function serve(socket: Socket, name: string): Promise<void> {
    let requests = 0;
    for await (const _request of dataOf(patientIncoming(socket, 'the client')))
      await socket.send(packFrame('stderr', Buffer.from(caughtUpText(++requests))));

    steps.push(`finish ${name}`);
    const error = { kind: 'error', code: 'ResourceConflict', message: 'the copy differs' };
    await socket.send(packFrame('control', Buffer.from(JSON.stringify(error))));
  }
  async function openImport({ name }: { name: string }): Promise<Socket> {
    const { left, right } = socketPair();
    void serve(right, name);
    return left;
  }

  const { signal } = new AbortController();
  const cli = {
    client: { openImport },
    io: { clock: systemClock },
    note: () => undefined,
    signal,
  } as unknown as Cli;
  const copies = ['web', 'db'].map((name) => ({
    entry: name,
    volume: name,
    source: `/${name}`,
    title: name,
    uses: [],
  }));
  const copying = copyData(cli, { host: 'a', project: 'shop' }, copies, async (onProgress) => {
    onProgress(['/db/inner']);
    await until(() => steps.length > 0);
    steps.push('stop db');
  });

  await expect(copying).rejects.toThrow('the copy differs');
  expect(steps).toEqual(['finish web', 'stop db', 'finish db']);
});
