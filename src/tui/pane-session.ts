/** A pane's session: its console stream, terminal emulator and pending input. */
import type { Clock, Timer } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { ClusterConnection } from './connection.ts';
import { ConsoleLink, type PaneLink } from './console-link.ts';
import { keyInput, pasteInput } from './core/consoles/panes-terminal.ts';
import type { PaneDrawing, PaneScreen } from './core/consoles/workspace.ts';
import type { ConsoleRequest } from './core/page.ts';
import type { Canvas } from './core/screen/frame.ts';
import type { Size } from './core/screen/key.ts';
import type { CreatePaneEmulator, PaneEmulator } from './pane-input.ts';
import { PaneInput } from './pane-input.ts';
import { ProgramLink, type RunProgram } from './program-link.ts';

/** Dragging a border causes many resizes, so only the last size is sent to the program. */
const resizeMs = 50;
/** The user may still be typing when the program exits, so keys only close the pane after a pause this long. */
const typingMs = 1_000;
/** Delay before closing a pane after `exit`, so trailing keystrokes do not trigger page actions. */
const leftMs = 400;
/** The pane closes after this long even if the cell has not confirmed ending the session. */
const endMs = 15_000;
/** Limits queued terminal replies for a program that sends queries but never reads. */
const answersMaxBytes = 64 * 1024;
/** Paste progress is shown while more than this remains. */
const largePasteBytes = 64 * 1024;

export interface PaneSessionOptions {
  readonly connection: ClusterConnection;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly createEmulator: CreatePaneEmulator;
  readonly runProgram: RunProgram;
  readonly request: ConsoleRequest;
  readonly size: Size;
  /** Called when the pane needs redrawing. */
  onChange(): void;
  onBell(): void;
  flash(level: 'info' | 'warn' | 'error', text: string): void;
  /** Called when the user has ended the session and the pane can be removed. */
  onGone(): void;
}

const errorStart = 'skep: ';

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

export class PaneSession implements PaneScreen {
  state: PaneScreen['state'] = 'connecting';
  rang = false;
  isVisible = true;
  readonly #options: PaneSessionOptions;
  readonly #emulator: PaneEmulator;
  readonly #stop = new AbortController();
  readonly #isReadOnly: boolean;
  readonly #input: PaneInput;
  #link: PaneLink;
  #message = 'connecting';
  /** The pane's size. The session's terminal may have another client's size. */
  #room: Size;
  #leads = true;
  #resizing: Timer | undefined;
  #ending: Timer | undefined;
  #isEnding = false;
  #hasFailed = false;
  /** When the session ended, or the time of the last keystroke since then. */
  #typedAt = 0;
  #closing: Timer | undefined;

  constructor(options: PaneSessionOptions) {
    this.#options = options;
    this.#room = options.size;
    this.#isReadOnly = options.request.kind === 'attach' || options.request.watch === true;
    this.#emulator = options.createEmulator({
      size: options.size,
      convertsNewlines: options.request.kind === 'attach',
      onAnswer: (answer) => this.#answer(answer),
      onBell: () => this.#bell(),
      onChange: () => this.#changed(),
    });
    this.#input = new PaneInput({
      rng: options.rng,
      control: (message) => this.#link.control(message),
      send: (bytes) => this.#link.send(bytes),
      onProgress: () => this.#changed(),
    });
    this.#link = this.#newLink(options.request);
    void this.#run();
  }

  // State for drawing.

  get cell(): string {
    return this.#link.cell;
  }
  get session(): string | undefined {
    return this.#link.session;
  }
  get title(): string {
    return this.#emulator.title;
  }
  get isInputPaused(): boolean {
    return this.#input.warning !== undefined;
  }
  get message(): string {
    const { warning, waitingBytes: left } = this.#input;
    if (warning !== undefined) return this.state === 'open' ? warning : `${this.#message}; ${warning}`;
    if (this.state === 'lost' && left > 0)
      return `${this.#message}; your input will be sent after reconnecting`;
    if (this.state === 'open' && left > largePasteBytes) return `pasting: ${Math.ceil(left / 1024)} KiB left`;
    return this.state === 'open' ? '' : this.#message;
  }
  /** Returns only the error of a `skep` command, because earlier lines may contain a password. */
  get failure(): string | undefined {
    if (this.state !== 'ended' || !this.#hasFailed) return undefined;
    const lines = this.text();
    const first = lines.findLastIndex((line) => line.startsWith(errorStart));
    if (first < 0) return this.#message;
    const [error = '', ...rest] = lines.slice(first);
    const hints = rest.filter((line) => line.startsWith('  hint: '));
    return [error.slice(errorStart.length), ...hints.map((line) => line.trim())].join('; ');
  }
  get isTypedInto(): boolean {
    return this.state === 'ended' && this.#options.clock.monotonic() - this.#typedAt < typingMs;
  }
  get size(): Size {
    return this.#emulator.size;
  }
  get firstLine(): number {
    return this.#emulator.firstLine;
  }
  get cursorRow(): number {
    return this.#emulator.cursorRow;
  }
  get topLine(): number {
    return this.#emulator.topLine;
  }
  draw(canvas: Canvas, drawing: PaneDrawing): void {
    this.#emulator.draw(canvas, drawing);
  }
  find(search: string, from: number, step: 1 | -1): number | undefined {
    return this.#emulator.find(search, from, step);
  }
  text(): readonly string[] {
    return this.#emulator.text();
  }

  // Operator input.

  /** Sends one keystroke. */
  type(bytes: string): void {
    if (this.state === 'ended') return this.#typedAfterEnd();
    this.#typed(keyInput(bytes, this.#emulator.applicationCursor));
  }

  paste(text: string): void {
    const { target } = this.#options.request;
    if (this.state === 'ended')
      return this.#options.flash('warn', `${target} is not connected: nothing was pasted`);
    this.#typed(pasteInput(text, this.#emulator.bracketedPaste));
  }

  #typed(text: string): void {
    if (this.#isReadOnly) return;
    // The cell sizes the terminal for the client that is typing.
    if (!this.#leads) {
      this.#leads = true;
      this.#emulator.resize(this.#room);
    }
    if (!this.#input.push(encode(text)) || this.state === 'lost') this.#changed();
  }

  /** Applies the pane's size. Cheap if it has not changed. */
  resize(size: Size): void {
    if (size.columns === this.#room.columns && size.rows === this.#room.rows) return;
    this.#room = size;
    this.#resizing ??= this.#options.clock.after(resizeMs, () => {
      this.#resizing = undefined;
      this.#applySize();
    });
  }

  /** Resumes paused input, retries a lost connection immediately, or restarts a console that has ended. */
  reconnect(): void {
    if (this.state === 'open' && this.isInputPaused) {
      this.#input.resume();
      return this.#changed();
    }
    if (this.state === 'open') return this.#options.flash('info', 'already connected');
    if (this.state !== 'ended') return this.#link.retryNow();
    this.#closing?.cancel();
    this.#closing = undefined;
    const { target, kind, task, host, args, watch } = this.#options.request;
    if (watch === true)
      return this.#options.flash(
        'info',
        'the console you were watching has closed: press Enter to close the pane',
      );
    this.#link = this.#newLink({
      target,
      kind,
      ...(task === undefined ? {} : { task }),
      ...(host === undefined ? {} : { host }),
      ...(args === undefined ? {} : { args }),
    });
    this.state = 'connecting';
    this.#message = 'connecting';
    void this.#emulator.write(encode('\u0018\u001b[!p\u001b[?1049l\u001b[999;1H\r\n'));
    void this.#run();
  }

  /** Ends the session on its cell, then calls `onGone`. */
  end(): void {
    const { clock, request, flash, onGone } = this.#options;
    if (this.state === 'ended' || (!this.#link.isOpen && this.#link.session === undefined)) return onGone();
    if (!this.#link.isOpen)
      return flash('warn', `cannot close the console for ${request.target} while disconnected`);
    this.#isEnding = true;
    this.#ending ??= clock.after(endMs, () => {
      flash('warn', `the host did not confirm closing the console for ${request.target}; see :consoles`);
      onGone();
    });
    // A lost connection is reported when it closes, and the timer covers that case too.
    this.#link.control({ kind: 'close' }).catch(() => undefined);
  }

  /** Detaches, leaving the session running for its grace period. */
  leave(): void {
    this.#stop.abort();
    this.#resizing?.cancel();
    this.#ending?.cancel();
    this.#closing?.cancel();
    this.#input.reset();
    this.#emulator.close();
  }

  #typedAfterEnd(): void {
    this.#typedAt = this.#options.clock.monotonic();
    if (this.#closing !== undefined) this.#closeSoon();
  }

  #closeSoon(): void {
    this.#closing?.cancel();
    this.#closing = this.#options.clock.after(leftMs, () => this.#options.onGone());
  }

  // Messages from the cell.

  #newLink(request: ConsoleRequest): PaneLink {
    const { connection, clock, rng, runProgram, flash } = this.#options;
    const link = {
      connection,
      clock,
      rng,
      runProgram,
      request,
      size: () => this.#room,
      onOutput: (bytes: Uint8Array) => this.#emulator.write(bytes),
      onOpen: (resumed: boolean, size: Size | undefined) => this.#opened(resumed, size),
      onInputAck: (offset: number) => this.#input.acknowledge(offset),
      onSize: (size: Size) => {
        this.#leads = false;
        this.#emulator.resize(size);
      },
      onNotice: (message: string) => flash('warn', `${request.target}: ${message}`),
      onLost: (message: string) => this.#lost(message),
    };
    return request.kind === 'command' ? new ProgramLink(link) : new ConsoleLink(link);
  }

  /** Only shells close their pane on exit. For commands and read-only sessions, the final output must stay visible. */
  get #isShell(): boolean {
    return !this.#isReadOnly && (this.#options.request.args ?? []).length === 0;
  }

  async #run(): Promise<void> {
    const end = await this.#link.run(this.#stop.signal);
    if (end === undefined) return;
    this.state = 'ended';
    this.#typedAt = this.#options.clock.monotonic();
    this.#message = end.message;
    this.#hasFailed = end.code !== 0;
    this.#input.reset();
    this.#ending?.cancel();
    if (this.#isEnding) this.#options.onGone();
    else if (end.isLeft && this.#isShell) this.#closeSoon();
    this.#changed();
  }

  #opened(resumed: boolean, size: Size | undefined): void {
    this.state = 'open';
    if (resumed) this.#emulator.reset();
    this.#leads = !this.#isReadOnly;
    // The repaint is for the session's size, so apply that first, then the pane's own.
    if (size !== undefined) this.#emulator.resize(size);
    this.#applySize();
    if (!this.#isReadOnly) this.#input.connect();
    this.#changed();
  }

  #applySize(): void {
    if (this.#options.request.kind === 'attach') return this.#emulator.resize(this.#room);
    if (this.#isReadOnly) return;
    if (this.#leads) this.#emulator.resize(this.#room);
    // A lost connection is reported when it closes, and the size is sent again on reconnect.
    if (this.#link.isOpen) this.#link.control({ kind: 'resize', size: this.#room }).catch(() => undefined);
  }

  #lost(message: string): void {
    this.state = this.state === 'connecting' ? 'connecting' : 'lost';
    this.#input.disconnect();
    this.#message = message;
    this.#changed();
  }

  #answer(answer: string): void {
    if (this.#isReadOnly || this.state !== 'open' || this.#input.waitingBytes > answersMaxBytes) return;
    this.#input.push(encode(answer));
  }

  #bell(): void {
    this.rang = !this.isVisible;
    this.#options.onBell();
  }

  #changed(): void {
    if (this.isVisible || this.rang) this.#options.onChange();
  }
}
