/** Sends frames of a stream to a server. */
import { type ChannelName, type Control, packFrame } from '../../api/cells/stream-frames.ts';
import { errorBodyOf } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';

/** Resolves once the socket has accepted the frame. Throws `Unavailable` if it is closed. */
export async function sendControl(socket: Socket, message: Control): Promise<void> {
  await sendText(socket, 'control', JSON.stringify(message));
}

/** Sends a value as a JSON frame. */
export async function sendData(socket: Socket, data: unknown): Promise<void> {
  await sendText(socket, 'stdout', JSON.stringify(data));
}

/** Sends the final frame of a stream that failed. */
export async function sendError(socket: Socket, error: unknown): Promise<void> {
  const { code, message, hint, field } = errorBodyOf(error);
  await sendControl(socket, { kind: 'error', code, message, hint, field });
}

/** Reads and drops what the client sends, to notice when it disconnects. */
export async function drain(socket: Socket): Promise<void> {
  for await (const _ignored of socket.messages) continue;
}

async function sendText(socket: Socket, channel: ChannelName, text: string): Promise<void> {
  await socket.send(packFrame(channel, new TextEncoder().encode(text)));
}
