/** Streams the body of a GET request, with backpressure. */
import type { IncomingMessage } from 'node:http';
import { connectionError } from '../base/connection-error.ts';
import { errorFromBody, SkepError } from '../base/core/errors.ts';
import { type Endpoint, starter } from './request.ts';

/** The download fails if the server sends nothing for this long. */
const silenceMs = 30_000;
const errorMaxBytes = 64 * 1024;

/** Resolves when the response starts. Throws the server's error or a connection error. */
export async function beginDownload(
  endpoint: Endpoint,
  path: string,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const response = await answerOf(endpoint, path, headers, signal);
  if (response.statusCode !== 200) throw await refusalOf(response, endpoint);
  return response;
}

/** Throws on a connection error. Ends early if the server ends the response early. */
export async function* downloadBytes(
  endpoint: Endpoint,
  response: IncomingMessage,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) yield chunk;
  } catch (error) {
    throw signal.aborted ? signal.reason : connectionError(error, endpoint.address);
  }
}

async function answerOf(
  endpoint: Endpoint,
  path: string,
  headers: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const start = await starter(endpoint);
  return await new Promise((resolve, reject) => {
    const request = start({ method: 'GET', path, headers, agent: false, signal, timeout: silenceMs });
    request.on('timeout', () =>
      request.destroy(
        new SkepError('Unavailable', `received no data from ${endpoint.address} for ${silenceMs / 1_000} s`),
      ),
    );
    request.on('error', (error) => {
      reject(signal.aborted ? (signal.reason as Error) : connectionError(error, endpoint.address));
    });
    request.on('response', resolve);
    request.end();
  });
}

async function refusalOf(response: IncomingMessage, { address }: Endpoint): Promise<SkepError> {
  let text = '';
  for await (const chunk of response as AsyncIterable<Buffer>) {
    if (text.length < errorMaxBytes) text += chunk.toString('utf8');
  }
  try {
    return errorFromBody(JSON.parse(text));
  } catch {
    // Something other than a Skep agent answered.
    return new SkepError('Unavailable', `${address} responded with status ${response.statusCode}`, {
      hint: 'check the server address: a process other than Skep may be listening on that port',
    });
  }
}
