/** Uploads a tar to the engine. dockerode does not report when a chunk is written, so buffers could not be reused. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { type Engine, openConnection } from './engine.ts';

interface Upload {
  readonly method: 'PUT' | 'POST';
  readonly path: string;
  /** Reads the body of a 200 response. */
  readonly read?: (answer: IncomingMessage) => Promise<void>;
}

/** Reads each chunk only after the previous one is written. Throws the tar's error, or else the engine's. */
export async function uploadTar(
  { address }: Engine,
  { read, ...target }: Upload,
  tar: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  // Without keep-alive, an engine that rejects the upload would disconnect before its error can be read.
  const headers = { 'content-type': 'application/x-tar', connection: 'keep-alive' };
  const connection = openConnection(address);
  const upload = request({ ...target, headers, signal, createConnection: () => connection });
  upload.on('error', () => undefined);
  const send = async (): Promise<void> => {
    for await (const chunk of tar) if (await new Promise((ended) => upload.write(chunk, ended))) return;
    upload.end();
  };
  const receive = async (): Promise<void> => {
    const [answer] = (await once(upload, 'response')) as [IncomingMessage];
    const { statusCode } = answer;
    if (statusCode === 200) return await read?.(answer);
    const said = await json(answer).catch(() => undefined);
    throw Object.assign(new Error(`HTTP status ${statusCode}`), { statusCode, json: said });
  };
  try {
    const answered = receive();
    await Promise.race([answered, send().then(() => answered)]);
  } finally {
    upload.destroy();
    // A finished request leaves its connection open, which would keep the CLI from exiting.
    connection.destroy();
  }
}
