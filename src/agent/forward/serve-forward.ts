/** The cell's part of `skep forward`: one TCP connection. */
import type { ForwardRequest } from '../../api/cells/copy-forward.ts';
import { framePacker } from '../../api/cells/stream-frames.ts';
import { dataOf } from '../../api/volumes/backup-asks.ts';
import { freeing } from '../../base/buffers.ts';
import { untilAborted } from '../../base/clock.ts';
import { patientIncoming } from '../../base/incoming.ts';
import type { Socket } from '../../base/socket.ts';
import { instanceName } from '../../model/instance-name.ts';
import type { Container } from '../core/container.ts';
import { sendControl } from '../links/send.ts';
import { closedPort, connectTo, type Ways } from './connect.ts';

/** Serves a forwarded connection until both directions have closed. */
export async function serveForward(
  ways: Ways,
  container: Container,
  socket: Socket,
  { port, check }: ForwardRequest,
  signal: AbortSignal,
): Promise<void> {
  const { kind, guid, index } = container.identity;
  const opened = { kind: 'opened', instance: kind === 'task' ? guid : instanceName(guid, index) } as const;
  if (check) {
    await sendControl(socket, opened);
    const closed = closedPort(ways, container, port);
    if (closed !== undefined) await sendControl(socket, { kind: 'notice', ...closed.toBody() });
    return;
  }
  const pipe = await connectTo(ways, container, port, signal);
  const toClient = async (): Promise<void> => {
    const pack = framePacker('stdout');
    for await (const chunk of pipe.output) await socket.send(pack(chunk));
    await sendControl(socket, { kind: 'endInput' });
  };
  const pipeToContainer = async (): Promise<void> => {
    for await (const chunk of freeing(dataOf(patientIncoming(socket, 'the client')))) await pipe.write(chunk);
    pipe.end();
  };
  try {
    await sendControl(socket, opened);
    await Promise.race([Promise.all([toClient(), pipeToContainer()]), untilAborted(signal)]);
  } catch (error) {
    pipe.reset();
    throw error;
  }
}
