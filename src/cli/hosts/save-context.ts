/** Gives the user of `skep host add` a context for the cluster, and finds out whether it works from here. */
import { hostname, userInfo } from 'node:os';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import type { Cli } from '../cli.ts';
import { tlsOf } from '../contexts.ts';
import { type NamedContext, parseContext } from '../core/context.ts';
import { loadContext } from '../load-context.ts';
import { type ClusterStatus, doorsOf } from './core/facts.ts';
import { userScript } from './core/scripts.ts';
import type { Remote } from './ssh.ts';

const tryDeadlineMs = 15_000;

function contextOf({ io, context }: Cli, clusterId: string): NamedContext | undefined {
  if (context?.context.clusterId === clusterId) return loadContext(io.contexts, context.name);
  for (const name of io.contexts.list()) {
    try {
      const found = loadContext(io.contexts, name);
      if (found.context.clusterId === clusterId) return found;
    } catch {
      // A damaged context is not that of this cluster.
    }
  }
  return undefined;
}

/** @throws ResourceExists, so call it before anything changes */
export function refuseTakenName(cli: Cli, name: string | undefined, clusterId: string | undefined): void {
  if (name === undefined || cli.io.contexts.read(name) === undefined) return;
  if (loadContext(cli.io.contexts, name).context.clusterId === clusterId) return;
  throw new SkepError('ResourceExists', `a context named ${name} exists already`, {
    hint: `choose another --name, or remove the old one: skep ctx rm ${name}`,
  });
}

/** A context that exists only learns the new servers. */
export async function saveContext(
  cli: Cli,
  server: Remote,
  status: ClusterStatus,
  requested: string | undefined,
): Promise<NamedContext> {
  const { contexts } = cli.io;
  const known = contextOf(cli, status.clusterId);
  const name =
    known?.name ?? requested ?? (contexts.read('default') === undefined ? 'default' : status.clusterId);
  const before = known?.context ?? parseContext(await addUser(cli, server), 'the answer of the server');
  const context = { ...before, servers: [...new Set([...before.servers, ...doorsOf(status.servers)])] };
  contexts.write(name, `${JSON.stringify(context, null, 2)}\n`);
  if (cli.context?.name !== name) {
    contexts.use(name);
    cli.note(`Commands now use the context ${name}, as the user ${context.user}.`);
  }
  return { name, context };
}

async function addUser({ io }: Cli, server: Remote): Promise<string> {
  const own = `${io.env['SUDO_USER'] || userInfo().username}-${hostname().split('.')[0]}`;
  const name = own
    .replace(/[^\w.-]/g, '-')
    .replace(/^[^a-z\d]*/i, '')
    .slice(0, 50);
  const first = await server.run(userScript(name));
  // The name may be that of an earlier context, or of somebody else. Their access stays.
  return first.code === 0
    ? first.stdout
    : await server.must(userScript(`${name}-${io.newRequestId().slice(0, 4)}`));
}

/** Undefined: the context works. */
export async function whyUnusable(
  { io, signal }: Cli,
  { context }: NamedContext,
): Promise<string | undefined> {
  const client = createClient({
    servers: context.servers,
    tls: tlsOf(context),
    dial: io.dial,
    clock: io.clock,
  });
  return await client
    .call('status', {}, { signal, deadlineMs: tryDeadlineMs })
    .then(() => undefined, messageOf);
}
