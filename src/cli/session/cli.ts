/**
 * Sets up a command's client, output and abort signal. Every command that talks to the cluster starts with `runCli`.
 */

import { checkedRequestId } from '../../api/request-id.ts';
import { SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import type { Tunnel } from '../../client/options.ts';
import type { NamedContext } from '../core/context.ts';
import { escapeLines, shownText } from '../core/escape.ts';
import { exitCodeOfSignal } from '../core/exit-codes.ts';
import { formatDuration, painter, usesColour } from '../core/format.ts';
import { type Column, renderTable } from '../core/table.ts';
import { type Command } from '../parsing/command.ts';
import { type Format, formatOf, type GlobalFlags, mayAsk } from '../parsing/flags.ts';
import type { SshTunnel } from '../ssh/tunnel.ts';
import type { CliProcess, Io } from '../terminal/io.ts';
import { type Address, type Cli, type CommandBody, isMachineOutput, printData } from './cli-parts.ts';
import type { ContextRenewal } from './context-renewal.ts';
import { chosenContext, contextVariable, tlsOf } from './contexts.ts';

export { type Address, type Cli, isMachineOutput, printData };

export const defaultSocket = '/run/skep/skep.sock';
const defaultAddress = '127.0.0.1:7400';

export interface CliOptions {
  /** Output formats that only this command has. */
  readonly moreFormats?: readonly Format[];
  /** The command does not contact a cluster, so a broken context is ignored. */
  readonly offline?: boolean;
  /** Pass Ctrl-C on to the remote program instead of ending the command. */
  readonly forwardsInterrupt?: boolean;
}

/** Runs the body of a command, repeatedly if `-w` is set. */
export async function runCli(
  host: CliProcess,
  command: Command,
  work: CommandBody,
  options: CliOptions = {},
): Promise<void> {
  const run = (on: CliProcess) => runOnce(on, command, work, options);
  if (!command.isWatchable || command.getOptionValue('watch') !== true) return await run(host);

  const { repeat } = await import('./repeat.ts');
  host.setExit(await repeat(host, run));
}

/** Connects, runs `work` and records its exit status. Ctrl-C aborts the signal. */
export async function runOnce(
  host: CliProcess,
  command: Command,
  work: CommandBody,
  options: CliOptions,
): Promise<void> {
  const { io } = host;
  const flags = command.opts<GlobalFlags>();
  const format = formatOf(flags, options.moreFormats);
  const colour = usesColour(flags.color, io.env, io.stdout.isTTY === true);
  const interrupt = new AbortController();
  let endedBy: number | undefined;
  const catchSignal = (name: 'SIGINT' | 'SIGTERM' | 'SIGHUP', number: number) =>
    io.onSignal(name, () => {
      endedBy = exitCodeOfSignal(number);
      interrupt.abort(new SkepError('Cancelled', 'interrupted'));
    });
  const release = [catchSignal('SIGTERM', 15), catchSignal('SIGHUP', 1)];
  if (options.forwardsInterrupt !== true) release.push(catchSignal('SIGINT', 2));

  const found: Address =
    options.offline === true ? { socketPath: defaultSocket } : await addressOf(flags, io);
  const context = 'tls' in found ? await chosenContext(flags, io) : undefined;
  const tunnel = context && (await tunnelFor(context, { io, flags }));
  const address: Address = tunnel === undefined ? found : { ...found, tunnel };
  const renewal = context && (await renewalOf(context, io, tunnel));
  const cli: Cli = {
    io,
    project: host.project,
    flags,
    format,
    colour,
    isTimeoutTyped: command.getOptionValueSource('timeout') === 'cli',
    address,
    context,
    client: createClient({
      ...(renewal === undefined ? address : { ...address, tls: renewal.tls }),
      dial: io.dial,
      clock: io.clock,
      prove: io.prove,
      requestId: requestIdOf(io),
      onStale: staleWarner(io),
      onTrust: (epoch) => renewal?.noticed(epoch),
      onServers: renewal?.heard,
    }),
    paint: painter(colour),
    signal: interrupt.signal,
    print: (line) => void io.stdout.write(`${shownText(line)}\n`),
    note: (line) => void (flags.quiet === true || io.stderr.write(`${shownText(line)}\n`)),
    warn: (line) => void io.stderr.write(`${shownText(line)}\n`),
  };
  try {
    const code = await runWork(cli, command, work);
    await renewal?.settle(interrupt.signal);
    host.setExit(endedBy ?? code ?? 0);
  } catch (error) {
    if (endedBy === undefined) throw error;
    host.setExit(endedBy);
  } finally {
    tunnel?.close();
    for (const stop of release) stop();
  }
}

/** Warns at most once per command. */
function staleWarner(io: Cli['io']): (reason: string) => void {
  let hasWarned = false;
  return (reason) => {
    if (hasWarned) return;
    hasWarned = true;
    io.stderr.write(`Warning: this response may be out of date: ${escapeLines(reason)}\n`);
    io.stderr.write(
      "  hint: the server is busy or disconnected from the cluster; check 'skep status', or try another server with --server HOST:PORT\n",
    );
  };
}

/** Loaded only for a context that goes through ssh. */
async function tunnelFor(
  { context }: NamedContext,
  cli: Pick<Cli, 'io' | 'flags'>,
): Promise<SshTunnel | undefined> {
  if (context.ssh === undefined) return undefined;
  const { tunnelOf } = await import('../ssh/tunnel.ts');
  return tunnelOf(cli.io, context, { mayAsk: () => mayAsk(cli) });
}

async function runWork(cli: Cli, command: Command, work: CommandBody) {
  const isPlan = command.getOptionValue('plan') === true;
  if (!command.isPlannable || !(isPlan || isMachineOutput(cli))) return await work(cli);
  const { dryRun, withReceipt } = await import('./change.ts');
  return await (isPlan ? dryRun : withReceipt)(cli, work);
}

/** All requests from one command share an ID. */
function requestIdOf(io: Io): string {
  const given = io.env['SKEP_REQUEST_ID'];
  return given ? checkedRequestId(given, 'SKEP_REQUEST_ID') : io.newRequestId();
}

const lastDaysMs = 14 * 86_400_000;

/** Loaded only for a command with a certificate, so that a command on the local socket starts fast. */
async function renewalOf(
  context: NamedContext,
  io: Io,
  tunnel: Tunnel | undefined,
): Promise<ContextRenewal | undefined> {
  if (context.name === contextVariable) {
    // A renewed certificate cannot be saved to the variable, so warn the user to replace it.
    const days = Math.ceil(((context.context.endsAt ?? Infinity) - io.clock.now()) / 86_400_000);
    if (days <= 30)
      io.stderr.write(
        `skep: ${contextVariable} ${days > 0 ? `expires within ${days} d` : 'has expired'}. Ask an admin for new credentials: skep user add NAME --app APP\n`,
      );
    return undefined;
  }
  const { endsAt = Infinity, renewAt } = context.context;
  const leftMs = endsAt - io.clock.now();
  if (renewAt === undefined && leftMs > 0 && leftMs < lastDaysMs && io.stderr.isTTY === true)
    io.stderr.write(
      `skep: your credentials for context ${context.name} expire in ${formatDuration(leftMs)}\n`,
    );
  const { contextRenewal } = await import('./context-renewal.ts');
  return contextRenewal(io, context, tunnel);
}

type AddressFlags = Pick<GlobalFlags, 'server' | 'context'>;

/**
 * Resolves the cluster address from, in order: flags, environment variables, `skep ctx use`, the local agent's socket,
 * and the loopback port. A context's certificate is used only for its own addresses and https:// URLs, so a local test
 * cluster works with any context selected.
 */
export async function addressOf(
  flags: AddressFlags,
  io: Pick<Io, 'env' | 'exists' | 'contexts'>,
): Promise<Address> {
  const source = flags.server === undefined ? 'SKEP_SERVER' : '--server';
  const variable = flags.context === undefined ? io.env['SKEP_SERVER'] || undefined : undefined;
  const given = flags.server ?? variable;
  if (given === undefined) {
    const chosen = await chosenContext(flags, io);
    if (chosen !== undefined) return { servers: chosen.context.servers, tls: tlsOf(chosen.context) };
    return io.exists(defaultSocket) ? { socketPath: defaultSocket } : { baseUrl: `http://${defaultAddress}` };
  }
  if (given.startsWith('/')) return { socketPath: given };
  if (given.startsWith('unix://')) return { socketPath: given.slice('unix://'.length) };
  const server = hostAndPort(given, source);
  const chosen = given.startsWith('http://') ? undefined : await chosenContext(flags, io);
  if (given.startsWith('https://') && chosen === undefined) {
    const message = `${source}: ${JSON.stringify(given)} requires a context, but none is selected`;
    throw new SkepError('InvalidRequest', message, {
      field: source,
      hint: "add --context NAME; run 'skep ctx ls' to list contexts",
    });
  }
  const isOurs =
    flags.context !== undefined || given.startsWith('https://') || chosen?.context.servers.includes(server);
  if (chosen === undefined || isOurs !== true) return { baseUrl: `http://${server}` };
  return { servers: [server], tls: tlsOf(chosen.context) };
}

/**
 * Returns another server's address, using the same kind of connection. A local socket is returned unchanged, because
 * only that server can identify its user.
 */
export function anotherServer(first: Address, apiAddress: string): Address {
  if ('socketPath' in first) return first;
  return 'servers' in first ? { ...first, servers: [apiAddress] } : { baseUrl: `http://${apiAddress}` };
}

export function hostAndPort(given: string, source: string): string {
  const host = given.replace(/^https?:\/\//, '').replace(/\/$/, '');
  const match = /^([a-zA-Z0-9.-]+|\[[0-9a-fA-F:]+\])(?::(\d{1,5}))?$/.exec(host);
  if (match === null || Number(match[2] ?? 1) < 1 || Number(match[2] ?? 1) > 65_535) {
    const message = `${source}: ${JSON.stringify(given)} is not HOST:PORT or a socket path`;
    throw new SkepError('InvalidRequest', message, { field: source, hint: 'for example 127.0.0.1:7400' });
  }
  return `${match[1]}:${match[2] ?? '7400'}`;
}

export interface Listing<T> {
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  /** The text for `-o name`. */
  nameOf(row: T): string;
  /** The message on standard error when there are no rows. */
  readonly none: string;
}

export async function printListing<T>(cli: Cli, listing: Listing<T>): Promise<void> {
  const { format, io, flags } = cli;
  if (format === 'json' || format === 'yaml') return await printData(cli, listing.rows);
  if (format === 'name') {
    for (const row of listing.rows) cli.print(listing.nameOf(row));
    return;
  }
  if (listing.rows.length === 0) return cli.note(listing.none);
  const maxWidth = format === 'wide' || io.stdout.isTTY !== true ? undefined : io.stdout.columns;
  const options = { headers: flags.headers, wide: format === 'wide', maxWidth };
  for (const line of renderTable(listing.columns, listing.rows, options)) cli.print(line);
}
