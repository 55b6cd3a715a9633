/** A console on the whole terminal, with true colours and mouse. It survives lost connections as panes do. */

import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import { type PrefixAction, PrefixKeys, prefixHelp } from '../client/core/prefix-keys.ts';
import type { ClusterConnection } from './connection.ts';
import { ConsoleLink } from './console-link.ts';
import type { ConsoleRequest } from './core/page.ts';
import { controlByteOf, keyTitle } from './core/screen/key.ts';
import { PaneInput } from './pane-input.ts';
import type { TerminalWire } from './terminal.ts';

export interface HandOverOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly signal: AbortSignal;
  /** The prefix key for console shortcuts. */
  readonly prefix: string;
  flash(level: 'info' | 'warn' | 'error', text: string): void;
}

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/**
 * Resets modes that a program may have left on: alternate screen, mouse, focus and paste reporting, hidden cursor and
 * colours.
 */
const restored = encode(
  '\u0018\u001b[?1049l\u001b[!p\u001b[?1000l\u001b[?1002l\u001b[?1003l\u001b[?1004l\u001b[?1005l\u001b[?1006l' +
    '\u001b[?1015l\u001b[?2004l\u001b[?1l\u001b>\u001b[?25h\u001b[0m\u001b(B',
);

/** Resolves when the console is detached or ends. Throws `Unavailable` with the reason if it never opened. */
export async function handOverConsole(
  wire: TerminalWire,
  request: ConsoleRequest,
  options: HandOverOptions,
): Promise<void> {
  const left = new AbortController();
  const signal = AbortSignal.any([options.signal, left.signal]);
  const console = join(wire, request, options, signal, () => left.abort());
  const end = await console.ended;
  await wire.write(restored);
  const { target } = request;
  if (end === undefined) {
    if (console.wasOpen() && request.kind === 'shell')
      options.flash('info', `${target} stays open for 10 minutes; to reattach: :consoles`);
    return;
  }
  if (!console.wasOpen()) throw new SkepError('Unavailable', `${target}: ${end.message}`);
  options.flash('info', `${target}: ${end.message}`);
}

function join(
  wire: TerminalWire,
  request: ConsoleRequest,
  options: HandOverOptions,
  signal: AbortSignal,
  leave: () => void,
) {
  let wasOpen = false;
  let isWarningShown = false;
  let isRepaintDue = false;
  let { size } = wire;
  /** Chain the writes, so they reach the terminal in order. */
  let written = Promise.resolve();
  const write = (bytes: Uint8Array): Promise<void> => {
    written = written.then(() => wire.write(bytes));
    return written;
  };
  const say = (text: string): void => {
    // A write only fails if the terminal has closed, which ends the whole UI.
    write(encode(`\r\n\u001b[0m-- ${plain(text)} --\r\n`)).catch(() => undefined);
  };
  const prefix = keyTitle(options.prefix);
  const warnIfPaused = (): void => {
    if (input.warning === undefined || isWarningShown) return;
    isWarningShown = true;
    say(`${input.warning}. Check whether any input was lost, then press ${prefix} r to resume`);
  };
  const link: ConsoleLink = new ConsoleLink({
    ...options,
    request,
    size: () => size,
    async onOutput(bytes) {
      await write(bytes);
      // Output may erase the warning, so it is repeated after a repaint, and otherwise at the next key.
      isWarningShown = false;
      if (isRepaintDue) warnIfPaused();
      isRepaintDue = false;
    },
    onInputAck: (offset) => input.acknowledge(offset),
    onOpen(resumed) {
      if (!wasOpen) say(`${placeText(request, link.cell)}; ${prefix} d to detach`);
      wasOpen = true;
      isRepaintDue = resumed;
      if (!isReadOnly) input.connect();
      tellSize();
    },
    onSize: () => undefined,
    onNotice: say,
    onLost(message) {
      input.disconnect();
      say(`${message}; ${prefix} d to detach`);
    },
  });
  const input = inputFor(link, options.rng);
  const tellSize = (): void => {
    // A lost connection is reported when it closes, and the size is sent again on reconnect.
    if (link.isOpen) link.control({ kind: 'resize', size }).catch(() => undefined);
  };
  wire.onResize((now) => {
    size = now;
    tellSize();
  });
  const keys = new PrefixKeys(controlByteOf(options.prefix));
  const isReadOnly = request.kind === 'attach' || request.watch === true;
  wire.onInput((bytes) => {
    for (const piece of keys.take(bytes)) {
      isWarningShown &&= input.warning !== undefined;
      if (piece.kind === 'action') act(piece.action, link, input, { say, help: prefixHelp(prefix) }, leave);
      else if (!isReadOnly && !input.push(piece.bytes)) warnIfPaused();
    }
  });
  return { ended: link.run(signal), wasOpen: () => wasOpen };
}

const inputFor = (link: ConsoleLink, rng: Rng): PaneInput =>
  new PaneInput({
    rng,
    send: (bytes) => link.send(bytes),
    control: (message) => link.control(message),
    onProgress: () => undefined,
  });

/** Describes the target, because a full-screen console has no title bar. */
const placeText = ({ kind, host, target }: ConsoleRequest, cell: string): string =>
  host === true
    ? `shell on host ${target}`
    : `${kind === 'shell' ? 'shell in' : 'output of'} ${target}${cell && ` on ${cell}`}`;

function act(
  action: PrefixAction,
  link: ConsoleLink,
  input: PaneInput,
  { say, help }: { readonly help: string; say(text: string): void },
  leave: () => void,
): void {
  switch (action) {
    case 'detach':
      return leave();
    case 'close':
      if (!link.isOpen) return say('cannot close the console while disconnected');
      // A lost connection is reported when it closes.
      link.control({ kind: 'close' }).catch(() => undefined);
      return;
    case 'resume':
      // The user can only check what arrived once the screen is back.
      if (!link.isOpen) return link.retryNow();
      if (input.warning !== undefined) say('input resumed');
      return input.resume();
    case 'help':
      return say(help);
    case 'unknown':
      return say(`that key is not bound; ${help}`);
  }
}

/** Replaces control characters, because error messages come from the network. */
const plain = (text: string): string => text.replace(/\p{Cc}/gu, ' ');
