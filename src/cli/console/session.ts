/**
 * Attaches the terminal to a console on a cell and handles the detach keys. On exit, resets any terminal state that the
 * program changed: alternate screen, mouse and colours.
 */

import type { Control } from '../../api/cells/stream-frames.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import { type PrefixAction, PrefixKeys, prefixHelp } from '../../client/core/prefix-keys.ts';
import { sendControl } from '../../client/stream.ts';
import type { StreamOptions } from '../../client/urls.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { openOrFail } from '../names/pick-instance.ts';
import type { Cli } from '../session/cli.ts';
import { ScreenFollower } from './screen-follower.ts';
import { joinConsole, terminalSize } from './terminal.ts';

const esc = '\u001b';
/**
 * Disables mouse and focus reporting, bracketed paste and application keys, then resets colours, cursor visibility and
 * the scroll region. Preserves the cursor position.
 */
const tidy = [
  `${esc}[?9l${esc}[?1000l${esc}[?1002l${esc}[?1003l${esc}[?1004l${esc}[?1005l${esc}[?1006l${esc}[?1015l`,
  `${esc}[?2004l${esc}[?1l${esc}>${esc}[4l${esc}[?7h${esc}7${esc}[?6l${esc}[r${esc}8`,
  `${esc}[0m${esc}(B${esc}[?25h${esc}[0 q`,
].join('');

export function tidyTerminal({ io: { stdout } }: Cli, screen: ScreenFollower): void {
  if (stdout.isTTY === true) stdout.write((screen.isAlternate ? `${esc}[?1049l` : '') + tidy);
}

export interface JoinOptions {
  /** What this terminal is connected to, for messages: `web/0`, `host host-a`. */
  readonly name: string;
  readonly isWatching: boolean;
}

/**
 * Opens a console, attaches to it, and returns the exit status. Throws `InvalidRequest`, with a hint for scripts,
 * unless both standard input and output are terminals.
 */
export async function openConsole(
  cli: Cli,
  query: StreamOptions,
  options: JoinOptions & { readonly forScripts: string },
): Promise<number> {
  const { io, client, signal } = cli;
  if (io.stdin.isTTY !== true || io.stdout.isTTY !== true) {
    throw new SkepError('InvalidRequest', 'a console requires an interactive terminal', {
      hint: options.forScripts,
    });
  }
  const socket = await openOrFail(cli, () =>
    client.openStream({ ...query, ...terminalSize(io.stdout) }, { signal }),
  );
  return socket === undefined ? exitCodes.transport : await joinSession(cli, socket, options);
}

/** Returns the program's exit status, 0 after detaching, or 255 when the connection failed. */
async function joinSession(cli: Cli, socket: Socket, options: JoinOptions): Promise<number> {
  const { name, isWatching } = options;
  const notes: string[] = [];
  const keys = new PrefixKeys();
  const screen = new ScreenFollower();
  let id = '';
  let hasEnded = false;

  const act = (action: PrefixAction, leave: () => void): void => {
    if (action === 'detach') leave();
    // A closed socket is reported by the output loop.
    else if (action === 'close') sendControl(socket, { kind: 'close' }).catch(() => undefined);
    else cli.io.stderr.write(action === 'help' ? `\r\n-- ${prefixHelp()} --\r\n` : '\u0007');
  };
  const filterInput = (bytes: Uint8Array, leave: () => void): Uint8Array => {
    const input: Uint8Array[] = [];
    for (const piece of keys.take(bytes)) {
      if (piece.kind === 'input') input.push(piece.bytes);
      else act(piece.action, leave);
    }
    return isWatching ? new Uint8Array(0) : Buffer.concat(input);
  };
  const onControl = (control: Control): void => {
    if (control.kind === 'opened') id = control.session ?? '';
    if (control.kind === 'notice' && !notes.includes(control.message)) notes.push(control.message);
  };
  const code = await joinConsole(cli, socket, {
    name,
    stdin: true,
    tty: true,
    detachable: false,
    forwardsSignals: false,
    filterInput,
    onControl,
    onOutput: (data) => screen.push(data),
    onExit: (reason) => {
      hasEnded = true;
      if (reason !== undefined) notes.push(`console closed: ${reason}`);
    },
  });
  tidyTerminal(cli, screen);
  for (const note of notes) cli.warn(`-- ${note} --`);
  if (!hasEnded && id !== '' && !isWatching) {
    if (code === exitCodes.transport)
      cli.warn('-- your last keystrokes may have been lost: check the command line before you continue --');
    cli.note(`-- detached from ${name}; the console is still running. To reattach within ten minutes:`);
    cli.note(`skep console --session ${id}`);
  }
  return code;
}
