/** Saves a context for the user of `skep host add` and tests it from this machine. */
import { hostname, userInfo } from 'node:os';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import { splitPort } from '../../model/address.ts';
import { isDrill } from '../../model/recovery.ts';
import { type Context, contextText, type NamedContext, parseContext } from '../core/context.ts';
import { mayAsk } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { tlsOf } from '../session/contexts.ts';
import { loadContext } from '../session/load-context.ts';
import type { Remote } from '../ssh/ssh.ts';
import { tunnelOf } from '../ssh/tunnel.ts';
import { type ClusterStatus, doorsOf } from './core/facts.ts';
import { type HostPlan, outerDoorsOf } from './core/plan.ts';
import { userScript } from './core/scripts.ts';
import { loginsOf } from './logins.ts';
import { answers } from './network.ts';

const tryDeadlineMs = 15_000;

export function contextOf({ io, context }: Cli, clusterId: string): NamedContext | undefined {
  if (context?.context.clusterId === clusterId) return loadContext(io.contexts, context.name);
  for (const name of io.contexts.list()) {
    try {
      const found = loadContext(io.contexts, name);
      if (found.context.clusterId === clusterId) return found;
    } catch {
      // Skip corrupt contexts.
    }
  }
  return undefined;
}

/** Throws `ResourceExists` if the context name is taken. Call it before making any changes. */
export function refuseTakenName(cli: Cli, name: string | undefined, clusterId: string | undefined): void {
  if (name === undefined || cli.io.contexts.read(name) === undefined) return;
  if (loadContext(cli.io.contexts, name).context.clusterId === clusterId) return;
  throw new SkepError('ResourceExists', `context ${name} already exists`, {
    hint: `choose another --name, or remove the existing context: skep ctx rm ${name}`,
  });
}

export interface Saved extends NamedContext {
  /** The context is new and at least one server is unreachable from this machine, so failover to it would not work. */
  readonly missesServer?: boolean;
}

/** Adds the new servers to an existing context, and replaces its certificate if the cluster rejects it. */
export async function saveContext(
  cli: Cli,
  server: Remote,
  status: ClusterStatus,
  requested: string | undefined,
  hosts: readonly HostPlan[] = [],
): Promise<Saved> {
  const { contexts } = cli.io;
  const known = contextOf(cli, status.clusterId);
  const usual = isDrill(status.clusterId) ? 'drill' : 'default';
  const name = known?.name ?? requested ?? (contexts.read(usual) === undefined ? usual : status.clusterId);
  const doors = doorsOf(status.servers);
  const inner = withMoreServers(known?.context ?? (await newContext(cli, server)), doors);
  const outer = outerDoorsOf(status, hosts);
  // No server advertises these addresses, so they must not be marked as learned.
  const translated = outer.filter((door) => !doors.includes(door));
  let context: Context = { ...inner, servers: [...new Set([...translated, ...inner.servers])] };
  if (known !== undefined && (await isLockedOut(cli, context))) {
    const { servers, learned } = context;
    const { trust: _trust, renewAt: _renewAt, ...kept } = context;
    context = { ...kept, ...(await newContext(cli, server)), servers, learned };
    cli.note(`Restored access for context ${name} with a new certificate for admin user ${context.user}.`);
  }
  contexts.write(name, contextText(context));
  if (cli.context?.name !== name && !isDrill(status.clusterId)) {
    contexts.use(name);
    cli.note(`Switched to context ${name} (user ${context.user}).`);
  }
  const tried = known === undefined ? outer.flatMap((door) => splitPort(door) ?? []) : [];
  const isOpen = await Promise.all(tried.map(({ host, port }) => answers(host, port)));
  return { name, context, missesServer: isOpen.includes(false) };
}

function withMoreServers(context: Context, doors: readonly string[]): Context {
  const more = [...new Set(doors)].filter((door) => !context.servers.includes(door));
  const learned = context.learned && [...new Set([...context.learned, ...more])];
  return { ...context, servers: [...context.servers, ...more], learned };
}

/** True if the context's certificate is expired, revoked, issued by a former CA, or newer than a restored store. */
async function isLockedOut(cli: Cli, context: Context): Promise<boolean> {
  if ((context.endsAt ?? Infinity) <= cli.io.clock.now()) return true;
  const error = await failureOf(cli, context);
  return error instanceof SkepError && error.code === 'Unauthenticated';
}

const newContext = async (cli: Cli, server: Remote): Promise<Context> =>
  parseContext(await addUser(cli, server), "the server's response");

async function addUser({ io }: Cli, server: Remote): Promise<string> {
  const own = `${io.env['SUDO_USER'] || userInfo().username}-${hostname().split('.')[0]}`;
  const name = own
    .replace(/[^\w.-]/g, '-')
    .replace(/^[^a-z\d]*/i, '')
    .slice(0, 50);
  const first = await server.run(userScript(name));
  // The name may belong to an earlier context or another user. Add a suffix so they keep their access.
  return first.code === 0
    ? first.stdout
    : await server.must(userScript(`${name}-${io.newRequestId().slice(0, 4)}`));
}

/**
 * Switches the context to SSH if the servers are not directly reachable. Returns an error message if it still cannot
 * connect.
 */
export async function saveAndTestContext(
  cli: Cli,
  { name, context, missesServer }: Saved,
  server: Remote,
  status: ClusterStatus,
): Promise<string | undefined> {
  const known = loginsOf(cli.io, status.clusterId);
  const ofServers = status.servers.flatMap((one) => known.get(one.server) ?? []);
  const logins = ofServers.length > 0 ? ofServers : [server.destination];
  const store = (next: Context): void => cli.io.contexts.write(name, contextText(next));
  const early = missesServer ? undefined : await failureOf(cli, context);
  if (!missesServer && early === undefined) {
    if (context.ssh !== undefined) store({ ...context, ssh: [...new Set([...context.ssh, ...ofServers])] });
    return undefined;
  }
  // Behind 1:1 NAT, a host may be unable to reach its own external address.
  const inner = status.servers.flatMap(({ apiAddress }) => apiAddress || []);
  const overSsh = { ...context, servers: [...new Set([...inner, ...context.servers])], ssh: logins };
  const second = await failureOf(cli, overSsh);
  if (second !== undefined) {
    const first = early ?? (await failureOf(cli, context));
    return first === undefined ? undefined : `${messageOf(first)}. Over SSH: ${messageOf(second)}`;
  }
  store(overSsh);
  cli.note(
    `Port 7400 on at least one server is unreachable from this machine, so context ${name} will connect over SSH.`,
  );
  return undefined;
}

async function failureOf(cli: Cli, context: Context): Promise<unknown> {
  const { io, signal } = cli;
  const tunnel = tunnelOf(io, context, { mayAsk: () => mayAsk(cli) });
  const { servers } = context;
  const client = createClient({ servers, tls: tlsOf(context), tunnel, dial: io.dial, clock: io.clock });
  try {
    await client.call('status', {}, { signal, deadlineMs: tryDeadlineMs });
    return undefined;
  } catch (error) {
    signal.throwIfAborted();
    return error;
  } finally {
    tunnel?.close();
  }
}
