/** Answers what the engine or a registry has under the name of an image. */
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { Socket } from '../../base/socket.ts';
import type { Runtime } from '../runtime.ts';
import { sendData } from './send.ts';

export async function serveImage(
  runtime: Runtime,
  socket: Socket,
  { image, inRegistry, sources }: Extract<StreamRequest, { kind: 'image' }>,
  signal: AbortSignal,
): Promise<void> {
  await sendData(
    socket,
    inRegistry
      ? await runtime.registryImage(image, { signal, sources })
      : { held: await runtime.heldImage(image, { signal }) },
  );
}
