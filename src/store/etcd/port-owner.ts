/** Checks before etcd starts whether a port is free. If it is not, the error names the process that uses it. */

import { once } from 'node:events';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { splitPort, withPort } from '../../model/address.ts';
import { listenerInode } from '../core/proc.ts';

/**
 * Throws `Unavailable` if the port is in use (naming the process if possible) or the host does not have the address.
 * Throws `InvalidConfig` if the agent may not bind the port.
 */
export async function assertPortFree(url: string, field: string): Promise<void> {
  const { host: hostname = '', port = 0 } = splitPort(new URL(url).host) ?? {};
  const server = createServer();
  try {
    server.listen({ host: hostname, port, exclusive: true });
    await once(server, 'listening');
  } catch (cause) {
    throw await explain(hostname, port, field, cause as NodeJS.ErrnoException);
  }
  server.close();
  await once(server, 'close');
}

async function explain(
  address: string,
  port: number,
  field: string,
  cause: NodeJS.ErrnoException,
): Promise<SkepError> {
  if (cause.code === 'EADDRINUSE') {
    const owner = await portOwner(address, port);
    return new SkepError(
      'Unavailable',
      `port ${port} on ${address} is in use${owner ? ` by ${owner}` : ''}`,
      {
        field,
        hint: 'stop that process, or configure different etcd ports',
        cause,
      },
    );
  }
  if (cause.code === 'EADDRNOTAVAIL') {
    return new SkepError('Unavailable', `${address} is not an address of this host`, {
      field,
      hint: "list this host's addresses with 'ip address'",
      cause,
    });
  }
  return new SkepError('InvalidConfig', `cannot listen on ${withPort(address, port)}: ${messageOf(cause)}`, {
    field,
    hint: 'choose an address and a port above 1023',
    cause,
  });
}

/**
 * Names the process that listens on a port, such as `nginx (pid 12)`. Undefined if it belongs to another user or has
 * exited.
 */
async function portOwner(address: string, port: number): Promise<string | undefined> {
  const tables = await Promise.all(
    // A host without IPv6 has no tcp6.
    ['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(() => '')),
  );
  const inode = listenerInode(tables.join('\n'), address, port);
  if (inode === undefined) return undefined;

  for (const entry of await readdir('/proc')) {
    if (/^\d+$/.test(entry) && (await holds(entry, `socket:[${inode}]`))) {
      const name = (await readFile(`/proc/${entry}/comm`, 'utf8').catch(() => 'a process')).trim();
      return `${name} (pid ${entry})`;
    }
  }
  return undefined;
}

async function holds(pid: string, link: string): Promise<boolean> {
  try {
    const folder = `/proc/${pid}/fd`;
    const links = await Promise.all(
      (await readdir(folder)).map((fd) => readlink(`${folder}/${fd}`).catch(() => '')),
    );
    return links.includes(link);
  } catch {
    // The process has ended, or the agent is not allowed to look at it.
    return false;
  }
}
