/**
 * The frames of a stream between client and cell. The server passes them on without reading them. A frame is one byte
 * for the channel, then the data.
 */
import { z } from 'zod';
import { sizeSchema } from './console-shapes.ts';
import { foundPathSchema } from './copy-forward.ts';
import { logEndSchema } from './log-end.ts';

export const channels = { stdin: 0, stdout: 1, stderr: 2, control: 3 } as const;
export type ChannelName = keyof typeof channels;

/** Control frames, as JSON. */
export const controlSchema = z.discriminatedUnion('kind', [
  /**
   * The cell's first frame, which confirms that the stream is open. For a console, includes the session, whether it was
   * resumed, and the terminal size used for a resumed console's first screen.
   */
  z.object({
    kind: z.literal('opened'),
    session: z.string().optional(),
    resumed: z.boolean().optional(),
    /** Always true for a console. A 0.5.0 client does not resend input otherwise. */
    acksInput: z.boolean().optional(),
    /** For `attach`: the main process has a terminal. */
    tty: z.boolean().optional(),
    size: sizeSchema.optional(),
    /** For logs: when the container started. */
    startedAt: z.number().optional(),
    /** For a copy, what the host found at the path. */
    found: foundPathSchema.optional(),
    /** For port forwarding: the connected instance or task. */
    instance: z.string().optional(),
  }),
  /**
   * From the client: its terminal size. A console uses the size of the client that typed last. From the cell: another
   * client has resized the console.
   */
  z.object({ kind: z.literal('resize'), size: sizeSchema }),
  /**
   * From a console client: the stdin frames that follow continue the input of `writer` at this byte offset. A client
   * keeps its writer ID across reconnects, so the cell can skip the bytes it already has.
   */
  z.object({ kind: z.literal('inputFrom'), writer: z.string().max(64), offset: z.number().int().min(0) }),
  /** From the cell: it has the writer's input up to this offset. Sent only after `inputFrom`. */
  z.object({ kind: z.literal('inputAck'), offset: z.number().int().min(0) }),
  /** From the client: ends the console. Closing the connection only detaches. */
  z.object({ kind: z.literal('close') }),
  /** A non-fatal rejection from the cell, such as for input from a read-only client. */
  z.object({ kind: z.literal('notice'), code: z.string(), message: z.string(), hint: z.string().optional() }),
  z.object({ kind: z.literal('signal'), name: z.string().regex(/^SIG[A-Z0-9]+$/) }),
  z.object({ kind: z.literal('endInput') }),
  /** The cell's last frame, with the exit details. */
  z.object({
    kind: z.literal('exit'),
    code: z.number().int().optional(),
    /** Who or what closed the console, if it did not exit on its own. */
    reason: z.string().optional(),
    /** For a log: how its container ended. Absent while it runs. */
    end: logEndSchema.optional(),
  }),
  z.object({
    kind: z.literal('error'),
    code: z.string(),
    message: z.string(),
    hint: z.string().optional(),
    field: z.string().optional(),
  }),
]);
export type Control = z.infer<typeof controlSchema>;

/**
 * One log line, sent as JSON in the stdout and stderr frames of a `logs` stream. `goesOn`: the line continues in the
 * next one. `ending`: the line terminator, unless it was a plain newline. `isAfterGap`: earlier lines were dropped
 * because they were written faster than they were read.
 */
export const logFrameSchema = z.object({
  at: z.number(),
  text: z.string(),
  goesOn: z.boolean().optional(),
  ending: z.string().optional(),
  isAfterGap: z.boolean().optional(),
});
export type LogFrame = z.infer<typeof logFrameSchema>;

/** The note shown before a line with `isAfterGap`. */
export const gapNote = 'some lines were skipped because they were written faster than they could be read';

/** Formats a line for display, appending `…` if it continues. */
export const lineText = ({ text, goesOn }: Pick<LogFrame, 'text' | 'goesOn'>): string =>
  goesOn === true ? `${text} …` : text;

export function packFrame(channel: ChannelName, payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(payload.length + 1);
  frame[0] = channels[channel];
  frame.set(payload, 1);
  return frame;
}

/**
 * Like `packFrame`, but reuses its buffer, so each frame is valid only until the next call. See base/buffers.ts for
 * why.
 */
export function framePacker(channel: ChannelName): (payload: Uint8Array) => Uint8Array {
  let frame: Uint8Array = new Uint8Array();
  return (payload) => {
    if (payload.length >= frame.length) return (frame = packFrame(channel, payload));
    // The socket may have masked the last frame in place.
    frame[0] = channels[channel];
    frame.set(payload, 1);
    return frame.subarray(0, payload.length + 1);
  };
}

/** Splits a frame into channel and payload. Returns undefined for an empty frame or an unknown channel. */
export function unpackFrame(frame: Uint8Array): { channel: ChannelName; payload: Uint8Array } | undefined {
  const name = (Object.keys(channels) as ChannelName[]).find((channel) => channels[channel] === frame[0]);
  return name === undefined ? undefined : { channel: name, payload: frame.subarray(1) };
}
