/** Splits a log into messages. The engine sends frames, or plain text if the container has a terminal. */
import { demultiplex, type Frame } from './frames.ts';

/** Docker splits longer lines at this size. The next message follows without a separator. */
const messageBytes = 16_384;
/** Docker replaces each byte that is not UTF-8 with three, so a message can be that much longer. */
const messageMaxBytes = 4 * messageBytes;
const time = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z /;
const digitZero = 0x30;

/** Detects the format without querying the engine: text starts with the year, and a frame with its stream number. */
export async function* logFrames(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  const chunks = source[Symbol.asyncIterator]();
  const first = await chunks.next();
  if (first.done === true) return;
  async function* all(): AsyncGenerator<Uint8Array> {
    yield first.value;
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  yield* (first.value[0] ?? 0) < digitZero ? demultiplex(all()) : splitText(all());
}

async function* splitText(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of source) {
    rest = Buffer.concat([rest, chunk]);
    for (let end = endOfMessage(rest); end > 0; end = endOfMessage(rest)) {
      yield { stream: 'stdout', data: rest.subarray(0, end) };
      rest = rest.subarray(end);
    }
    if (rest.length <= messageMaxBytes) continue;
    // Other engines may not split long lines. The rest of the line gets the same timestamp.
    yield { stream: 'stdout', data: rest };
    rest = rest.subarray(0, rest.indexOf(' ') + 1);
  }
  if (rest.length > 0) yield { stream: 'stdout', data: rest };
}

/** Returns 0 if the message is incomplete. */
function endOfMessage(text: Buffer): number {
  const lineEnd = text.indexOf('\n') + 1;
  const full = text.indexOf(' ') + 1 + messageBytes;
  const next = text.toString('latin1', full, lineEnd || text.length).search(time);
  return next < 0 ? lineEnd : full + next;
}
