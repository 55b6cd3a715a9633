/**
 * The context that `runCli` passes to a command. Commands import it from cli.ts, but modules that cli.ts loads import
 * it from here.
 */
import type { TlsSource } from '../../base/certificates.ts';
import type { Client } from '../../client/client.ts';
import type { Tunnel } from '../../client/options.ts';
import type { NamedContext } from '../core/context.ts';
import { escapeData, type Line, verbatim } from '../core/escape.ts';
import type { Paint } from '../core/format.ts';
import type { Format, GlobalFlags } from '../parsing/flags.ts';
import type { CliProcess, Exit, Io } from '../terminal/io.ts';

export interface Cli extends Pick<CliProcess, 'project'> {
  readonly io: Io;
  readonly client: Client;
  /** The address that the client talks to. */
  readonly address: Address;
  /** The context whose certificate the client uses, if any. */
  readonly context: NamedContext | undefined;
  readonly flags: GlobalFlags;
  readonly format: Format;
  /** Whether `--timeout` was given explicitly. */
  readonly isTimeoutTyped: boolean;
  /** Whether standard output shows colours. */
  readonly colour: boolean;
  readonly paint: Paint;
  /** Aborted on Ctrl-C or SIGTERM. */
  readonly signal: AbortSignal;
  /** Prints a line of the result to standard output. Like `note` and `warn`, it escapes a string. */
  print(line: Line): void;
  /** Prints progress and notes to standard error; silent with -q. */
  note(line: Line): void;
  /** Like `note`, but prints even with -q. */
  warn(line: Line): void;
  /** Set only with `--plan`. Ends the command instead of showing the prompt. */
  readonly endAtQuestion?: (question: string) => void;
}

/** The body of a command. Returning undefined means success. */
export type CommandBody = (cli: Cli) => Promise<Exit | undefined>;

export type Address =
  | { readonly baseUrl: string }
  | { readonly socketPath: string }
  | { readonly servers: readonly string[]; readonly tls: TlsSource; readonly tunnel?: Tunnel | undefined };

/** Prints data as JSON or, with `-o yaml`, as YAML. */
export async function printData(cli: Cli, data: unknown): Promise<undefined> {
  if (cli.format === 'yaml') {
    const { stringify } = await import('./yaml.ts');
    cli.print(verbatim(stringify(data).replace(/\n$/, '')));
  } else {
    cli.print(verbatim(escapeData(JSON.stringify(data, null, 2))));
  }
}

/** Whether the output format is machine-readable, in which case nothing else may go to standard output. */
export function isMachineOutput(cli: Cli): boolean {
  return cli.format === 'json' || cli.format === 'yaml' || cli.format === 'jsonl';
}
