/** Checks whether anything listens at an address. */

import { connect } from 'node:net';
import { splitPort } from '../../model/address.ts';
import { messageOf } from '../core/errors.ts';

/** Why a connection to `host:port` cannot be opened; '' when it can. Never rejects. */
export function tcpProblem(address: string, deadlineMs = 2_000): Promise<string> {
  const target = splitPort(address);
  if (target === undefined) return Promise.resolve('is not HOST:PORT');
  return new Promise((resolve) => {
    const socket = connect({ ...target, timeout: deadlineMs });
    const end = (problem: string): void => {
      socket.destroy();
      resolve(problem);
    };
    socket.once('connect', () => end(''));
    socket.once('timeout', () =>
      end(`no response within ${deadlineMs / 1_000} s; a firewall may be blocking the connection`),
    );
    socket.once('error', (error: NodeJS.ErrnoException) =>
      end(error.code === 'ECONNREFUSED' ? 'connection refused' : messageOf(error)),
    );
  });
}
