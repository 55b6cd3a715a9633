/** Reads and writes the frames of a stream. */
import type { z } from 'zod';
import {
  type ChannelName,
  type Control,
  controlSchema,
  packFrame,
  unpackFrame,
} from '../api/cells/stream-frames.ts';
import { isErrorCode, SkepError } from '../base/core/errors.ts';
import { parseJson } from '../base/core/read-json.ts';
import type { Socket } from '../base/socket.ts';

type StreamMessage =
  | { readonly kind: 'data'; readonly channel: Exclude<ChannelName, 'control'>; readonly payload: Uint8Array }
  | { readonly kind: 'control'; readonly control: Control };

/** The frames in order, until the connection ends. Throws `Unavailable` for an unknown frame. */
export async function* readStream(socket: Socket): AsyncGenerator<StreamMessage> {
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame === undefined) throw new SkepError('Unavailable', 'the host sent an unknown frame type');
    if (frame.channel === 'control') yield { kind: 'control', control: parseControl(frame.payload) };
    else yield { kind: 'data', channel: frame.channel, payload: frame.payload };
  }
}

function parseControl(payload: Uint8Array): Control {
  const parsed = controlSchema.safeParse(parseJson(new TextDecoder().decode(payload)));
  if (parsed.success) return parsed.data;
  throw new SkepError('Unavailable', 'the host sent an unknown control message');
}

export function sendControl(socket: Socket, control: Control): Promise<void> {
  return socket.send(packFrame('control', new TextEncoder().encode(JSON.stringify(control))));
}

export function sendInput(socket: Socket, chunk: Uint8Array): Promise<void> {
  return socket.send(packFrame('stdin', chunk));
}

// Streams whose frames are JSON, such as consoles and stats.

/** Yields parsed data until the stream ends. Throws the cell's error, or `Unavailable` for invalid data. */
export async function* readData<T>(socket: Socket, schema: z.ZodType<T>): AsyncGenerator<T> {
  for await (const message of readStream(socket)) {
    if (message.kind === 'data') {
      const parsed = schema.safeParse(parseJson(new TextDecoder().decode(message.payload)));
      if (!parsed.success) throw new SkepError('Unavailable', 'the host sent data in an unknown format');
      yield parsed.data;
    } else if (message.control.kind === 'error') {
      const { code, message: text, hint } = message.control;
      throw new SkepError(isErrorCode(code) ? code : 'Unavailable', text, { hint });
    } else if (message.control.kind === 'exit') {
      return;
    }
  }
  const { code, reason } = await socket.closed;
  throw new SkepError('Unavailable', `the connection was lost: ${reason || `code ${code}`}`);
}
