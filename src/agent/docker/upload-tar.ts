/** Sends a tar to the engine. dockerode does not say when it has written a chunk, so each would need new memory. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { type Engine, openConnection } from './engine.ts';

interface Upload {
  readonly method: 'PUT' | 'POST';
  readonly path: string;
  /** Gets the body of an answer with status 200. */
  readonly read?: (answer: IncomingMessage) => Promise<void>;
}

/** Asks for the next chunk when the last one is written. Throws the error of the tar, or else that of the engine. */
export async function uploadTar(
  { address }: Engine,
  { read, ...target }: Upload,
  tar: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  // Without keep-alive, an engine that refuses would close before its reason can be read.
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
    // A request that has ended leaves its connection open, and that would keep a command alive.
    connection.destroy();
  }
}
