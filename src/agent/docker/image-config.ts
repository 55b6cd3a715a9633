/**
 * Fetches an image's config from Docker's builder, as `docker buildx` does. `inspect` does not return the exact bytes,
 * and `save` and `push` send them only after all layers. The two BuildKit gRPC calls need few fields, so they are
 * encoded and decoded by hand.
 */
import { randomUUID } from 'node:crypto';
import { request } from 'node:http';
import { type ClientHttp2Stream, connect } from 'node:http2';
import type { Duplex } from 'node:stream';
import { configMaxBytes } from '../../model/image-content.ts';
import { type Engine, openConnection } from './engine.ts';

const deadlineMs = 5_000;
/** A gRPC message starts with a flag and its length. */
const frameBytes = 5;

/**
 * The caller must verify the hash. Throws if the engine has no BuildKit.
 * @param name a local tag. For any other, the engine would query the registry
 */
export function askConfig(engine: Engine, name: string, signal: AbortSignal): Promise<Buffer> {
  return engine.call({ what: `read the config of image ${name}`, signal, deadlineMs }, async (_, inner) => {
    const connection = openConnection(engine.address).on('error', () => undefined);
    const end = (): void => void connection.destroy();
    inner.addEventListener('abort', end);
    try {
      await upgrade(connection);
      return await resolveConfig(connection, name, inner);
    } finally {
      end();
    }
  });
}

function upgrade(connection: Duplex): Promise<void> {
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  return new Promise((resolve, reject) => {
    request({ method: 'POST', path: '/grpc', headers, createConnection: () => connection })
      .on('upgrade', (_answer, _socket, early) => resolve(connection.unshift(early)))
      .on('response', ({ statusCode }) => reject(new Error(`HTTP status ${statusCode}`)))
      .on('error', reject)
      .end();
  });
}

async function resolveConfig(connection: Duplex, name: string, signal: AbortSignal): Promise<Buffer> {
  const session = connect('http://engine', { createConnection: () => connection }).on(
    'error',
    () => undefined,
  );
  const build = randomUUID();
  const call = (method: string, ...fields: Buffer[]): ClientHttp2Stream => {
    const headers = {
      ':method': 'POST',
      ':path': method,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const message = Buffer.concat([Buffer.alloc(frameBytes), ...fields]);
    message.writeUInt32BE(message.length - frameBytes, 1);
    const stream = session.request({ ...headers, 'buildkit-controlapi-buildid': build }, { signal });
    return stream.on('error', () => undefined).end(message);
  };
  try {
    // BuildKit responds only during a build. This empty build is kept out of the history and ends with the connection.
    const [ref, noCache, isInternal] = [textField(1, build), textField(8, ''), Buffer.from([11 << 3, 1])];
    call('/moby.buildkit.v1.Control/Solve', ref, noCache, isInternal);
    const [image, mode] = [textField(1, name), textField(3, 'local')];
    const answer = await messageIn(
      call('/moby.buildkit.v1.frontend.LLBBridge/ResolveImageConfig', image, mode),
    );
    return bytesField(answer, 2);
  } finally {
    session.destroy();
  }
}

/** Returns an empty buffer if the call failed. */
async function messageIn(answer: AsyncIterable<Buffer>): Promise<Buffer> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of answer) {
    parts.push(part);
    bytes += part.length;
    if (bytes > 2 * configMaxBytes) throw new Error("the image builder's response is too large");
  }
  return Buffer.concat(parts).subarray(frameBytes);
}

/** Encodes a protobuf varint: seven bits per byte, least significant first. */
const varint = (value: number): number[] =>
  value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
/** The wire type of a length-delimited field. */
const withLength = 2;

function textField(number: number, text: string): Buffer {
  const data = Buffer.from(text);
  return Buffer.concat([Buffer.from([(number << 3) | withLength, ...varint(data.length)]), data]);
}

/** Reads a bytes field. All preceding fields must be length-delimited. */
function bytesField(message: Buffer, number: number): Buffer {
  let at = 0;
  const next = (): number => {
    const byte = message.readUInt8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * next();
  };
  while (at < message.length) {
    const [key, length] = [next(), next()];
    if ((key & 7) !== withLength) break;
    if (key >>> 3 === number) return message.subarray(at, at + length);
    at += length;
  }
  throw new Error('the image builder returned no image configuration');
}
