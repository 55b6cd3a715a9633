/** Waits for a server's listen address. A VPN may assign it long after the agent starts. */

import { once } from 'node:events';
import { createServer, isIP } from 'node:net';
import { errnoOf } from '../base/core/errno.ts';
import { SkepError } from '../base/core/errors.ts';
import { splitPort } from '../model/address.ts';
import { type HostProblem } from '../model/host-problem.ts';
import { cellNotice } from './cell-notice.ts';
import type { BaseContext } from './context.ts';

const lookEveryMs = 1_000;
const looksPerWarning = 60;

/**
 * Resolves once the host has its address, reporting the wait in the log and on the local socket. Has no timeout,
 * because nothing would restart an agent that gave up.
 */
export async function untilOwnAddress(
  context: Pick<BaseContext, 'config' | 'clock' | 'log'>,
  signal: AbortSignal,
  isHere = hasAddress,
): Promise<void> {
  const { config, clock, log } = context;
  const { name, address } = config;
  const listens = config.server || splitPort(config.metricsListen ?? '')?.host === address;
  if (!listens || (await isHere(address))) return;
  const reason = `the agent on ${name} is waiting for address ${address} to be assigned to this host`;
  const hint =
    'start the network interface or VPN that provides this address (check with \'ip address\'), or fix the "address" setting';
  const notice = cellNotice(context, new SkepError('Unavailable', reason, { field: 'address', hint }));
  await notice.open();
  try {
    for (let looks = 0; !(await isHere(address)); looks++) {
      if (looks % looksPerWarning === 0) log.warn('agent.waits_for_address', { reason, hint });
      await clock.sleep(lookEveryMs, signal);
    }
  } finally {
    await notice.close();
  }
  log.info('agent.address_came', { address });
}

/** Reports a missing host address. Mesh addresses are managed and reported separately. */
export async function addressProblems({ address, mesh }: BaseContext['config']): Promise<HostProblem[]> {
  const isLost = mesh === undefined && isIP(address) !== 0 && !(await hasAddress(address));
  return isLost ? [{ code: 'network.address', reason: address }] : [];
}

/**
 * Tests by binding, because an IPv6 address is listed before it is usable. Other errors are left for the server to
 * report.
 */
async function hasAddress(host: string): Promise<boolean> {
  const server = createServer();
  try {
    await once(server.listen({ host, port: 0 }), 'listening');
    return true;
  } catch (error) {
    return errnoOf(error) !== 'EADDRNOTAVAIL';
  } finally {
    server.close();
  }
}
