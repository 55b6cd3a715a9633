/** What the work of a command gets from `runCli`. Commands import it from cli.ts; what cli.ts loads imports it from here. */
import type { TlsSource } from '../base/certificates.ts';
import type { Client } from '../client/client.ts';
import type { Tunnel } from '../client/options.ts';
import type { NamedContext } from './core/context.ts';
import { escapeData, type Line, verbatim } from './core/escape.ts';
import type { Paint } from './core/format.ts';
import type { Format, GlobalFlags } from './flags.ts';
import type { Exit, Host, Io } from './io.ts';

export interface Cli extends Pick<Host, 'project'> {
  readonly io: Io;
  readonly client: Client;
  /** The address that the client talks to. */
  readonly address: Address;
  /** The context whose certificate the client uses; undefined: none. */
  readonly context: NamedContext | undefined;
  readonly flags: GlobalFlags;
  readonly format: Format;
  /** `--timeout` is from the operator, and not the default. */
  readonly isTimeoutTyped: boolean;
  /** Whether standard output shows colours. */
  readonly colour: boolean;
  readonly paint: Paint;
  /** Aborts at Ctrl-C or SIGTERM. */
  readonly signal: AbortSignal;
  /** Prints a line of the result to standard output. Like `note` and `warn`, it escapes a string. */
  print(line: Line): void;
  /** Prints progress and notes to standard error; silent with -q. */
  note(line: Line): void;
  /** Like `note`, but also with -q. */
  warn(line: Line): void;
  /** Only with `--plan`: ends the command in place of this question. */
  readonly endAtQuestion?: (question: string) => void;
}

/** The body of a command. Returning undefined means success. */
export type Work = (cli: Cli) => Promise<Exit | undefined>;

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

/** Whether a program reads the output, so that standard output may hold nothing else. */
export function isData(cli: Cli): boolean {
  return cli.format === 'json' || cli.format === 'yaml' || cli.format === 'jsonl';
}
