/**
 * On a host that is not a server, responds on the local socket that the agent is running and which servers to use.
 * Otherwise commands would report that the agent is down.
 */
import { createServer, type Server } from 'node:http';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { listenUnix, socketGroup } from '../server/http/unix-socket.ts';
import type { AgentContext } from './context.ts';
import { readServers } from './serving-file.ts';

export interface CellNotice {
  /** Only logs a failure to open the socket, since the cell works without it. */
  open(): Promise<void>;
  /** Frees the socket for the API. */
  close(): Promise<void>;
}

/** `skep doctor` recognises a healthy cell by this field of the error. */
export const cellOnlyField = 'server';

/** @param other the error to return if the host has no API for another reason */
export function cellNotice(
  { config, log }: Pick<AgentContext, 'config' | 'log'>,
  other?: SkepError,
): CellNotice {
  let server: Server | undefined;
  let last: Promise<void> = Promise.resolve();
  const inTurn = (work: () => Promise<void>): Promise<void> => {
    last = last.then(work);
    return last;
  };
  return {
    open: () =>
      inTurn(async () => {
        const next = createServer((request, response) => {
          request.resume();
          const refusal =
            other ?? cellOnly(config.name, [...new Set([...readServers(config.dataDir), ...config.join])]);
          response.writeHead(refusal.status, { 'content-type': 'application/json', connection: 'close' });
          response.end(JSON.stringify({ error: refusal.toBody() }));
        });
        try {
          await listenUnix(next, config.socket, { socketGroup, log });
          server = next;
        } catch (error) {
          log.warn('cell.notice_failed', { reason: messageOf(error) });
        }
      }),
    close: () =>
      inTurn(async () => {
        const open = server;
        server = undefined;
        if (open !== undefined) await new Promise<void>((resolve) => open.close(() => resolve()));
      }),
  };
}

function cellOnly(name: string, servers: readonly string[]): SkepError {
  const where = servers.length === 0 ? '' : ` (${servers.join(', ')})`;
  return new SkepError(
    'Unavailable',
    `${name} is not a server: its agent is running, but the API is only available on servers`,
    {
      field: cellOnlyField,
      hint: `run the command on a server${where}, or add a context here: skep ctx add FILE`,
    },
  );
}
