/**
 * The operator's terminal: emits keys and pastes, draws frames, and can be lent to an editor or console. It is restored
 * however the process exits, with keeper.ts covering SIGKILL.
 */
import type { Clock, Timer } from '../../base/clock.ts';
import type { Background } from '../core/screen/colour.ts';
import { reportedBackground } from '../core/screen/colour.ts';
import type { Frame } from '../core/screen/frame.ts';
import type { Size } from '../core/screen/key.ts';
import type { Terminal, TerminalEvent, TerminalWire } from '../terminal.ts';
import { createInput, type Input } from './input.ts';
import { createPainter, type Painter } from './painter.ts';
import type { EndSignal, TerminalHost } from './process-host.ts';
import type { TerminalProfile } from './profile.ts';
import { clipboardSequence } from './profile.ts';
import type { Writer } from './writer.ts';

/** The parts of stdin that are used. */
export interface TerminalInput {
  setRawMode(raw: boolean): unknown;
  on(event: 'data', listener: (bytes: Uint8Array) => void): unknown;
  on(event: 'end' | 'close' | 'error', listener: () => void): unknown;
  off(event: 'data', listener: (bytes: Uint8Array) => void): unknown;
  off(event: 'end' | 'close', listener: () => void): unknown;
  resume(): unknown;
  pause(): unknown;
}

/** The parts of stdout used for its size. Output goes through the writer. */
export interface TerminalOutput {
  readonly columns: number;
  readonly rows: number;
  on(event: 'resize', listener: () => void): unknown;
  off(event: 'resize', listener: () => void): unknown;
}

export interface TerminalParts {
  readonly input: TerminalInput;
  readonly output: TerminalOutput;
  /** A factory, because the writer needs a callback for when the terminal closes. */
  readonly makeWriter: (onClosed: () => void) => Writer;
  readonly profile: TerminalProfile;
  readonly clock: Clock;
  readonly host: TerminalHost;
}

const exits: Readonly<Record<EndSignal, number>> = { SIGTERM: 143, SIGINT: 130, SIGHUP: 129, SIGQUIT: 131 };
/** The same status as SIGHUP, which usually signals a closed terminal. */
const closedLineExit = 129;
const crashExit = 70;

const resizeEveryMs = 50;
/** The process is forced to exit this long after the `ended` event. */
const endMaxMs = 3_000;
/** If the suspend had no effect, resume after this long. */
const stopSettleMs = 100;

const backgroundQuestion = '\x1b]11;?\x1b\\';
/**
 * Draws a box character and queries the cursor position. Uses row 2, since a reply for row 1 would look like Shift-F3.
 */
const widthQuestion = '\x1b[2;1H─\x1b[6n';
/** How long to delay drawing for the reply. A later reply still applies. */
const widthAnswerMs = 300;

/** Reports button presses and drags in SGR encoding, which works at any terminal width. */
const mouseReports = { on: '\x1b[?1002h\x1b[?1006h', off: '\x1b[?1006l\x1b[?1002l' };

const titleMaxLength = 200;
const title = { save: '\x1b[22;0t', restore: '\x1b[23;0t' };
/**
 * Resets modes that another program may have left on: mouse, focus and paste reporting, and the alternate screen. Does
 * not move the shell's cursor.
 */
const cleared =
  '\x18\x1b[!p\x1b[?1000l\x1b[?1002l\x1b[?1003l\x1b[?1004l\x1b[?1005l\x1b[?1006l\x1b[?1015l\x1b[?2004l\x1b[?1047l\x1b[?25h\x1b[m';

type Holder = 'us' | 'borrower' | 'wire' | 'shell' | 'nobody';

/** Takes over the terminal until `close`. Throws if the streams are not a terminal. */
export const openTerminal = (parts: TerminalParts): Terminal => new OperatorTerminal(parts);

class OperatorTerminal implements Terminal {
  #features: TerminalProfile;
  readonly #parts: TerminalParts;
  readonly #writer: Writer;
  readonly #painter: Painter;
  readonly #keys: Input;
  readonly #undo: (() => void)[] = [];
  #holder: Holder = 'us';
  #size: Size;
  #listener: (event: TerminalEvent) => void = () => undefined;
  #resizeTimer: Timer | undefined;
  #endTimer: Timer | undefined;
  #widthTimer: Timer | undefined;
  #isWidthKnown = false;
  #hasEnded = false;
  #hasMouse = false;
  /** The original window title is saved on the terminal's title stack. */
  #isTitleSaved = false;
  #wireInput: (bytes: Uint8Array) => void = () => undefined;
  #wireResize: (size: Size) => void = () => undefined;

  constructor(parts: TerminalParts) {
    const { output, profile, clock } = parts;
    this.#parts = parts;
    this.#features = profile;
    this.#size = sizeOf(output);
    this.#writer = parts.makeWriter(() => this.#end(closedLineExit));
    this.#painter = createPainter(profile, this.#size);
    this.#keys = createInput({
      clock,
      emit: (event) => this.#tell(event),
      onCursor: (column) => this.#widthCame(column),
      onReply: (text) => this.#setBackground(reportedBackground(text)),
    });
    this.#listenToStreams();
    this.#listenToProcess();
    this.#take();
    // Queries the background colour first, so that the reply arrives before the first frame is drawn.
    if (profile.colours >= 16 && !profile.isConsole) this.#writer.write(backgroundQuestion);
    this.#askWidth();
  }

  get features(): TerminalProfile {
    return this.#features;
  }

  get size(): Size {
    return this.#size;
  }

  get written(): number {
    return this.#writer.written;
  }

  listen(listener: (event: TerminalEvent) => void): void {
    this.#listener = listener;
  }

  draw(frame: Frame): boolean {
    if (this.#holder !== 'us') return true;
    if (this.#writer.busy || this.#widthTimer !== undefined) return false;
    const bytes = this.#painter.paint(frame);
    if (bytes !== '') this.#writer.write(bytes);
    return true;
  }

  invalidate(): void {
    this.#painter.invalidate();
  }

  async lend<T>(run: () => Promise<T>): Promise<T> {
    this.#giveBack('borrower');
    try {
      return await run();
    } finally {
      this.#takeBack();
    }
  }

  async handOver(run: (wire: TerminalWire) => Promise<void>): Promise<void> {
    this.#leave('wire');
    try {
      await run(this.#wire());
    } finally {
      this.#wireInput = () => undefined;
      this.#wireResize = () => undefined;
      if (this.#holder === 'wire') {
        this.#writer.write(cleared);
        this.#takeBack();
      }
    }
  }

  suspend(): void {
    if (this.#holder !== 'us') return;
    const { host, clock } = this.#parts;
    this.#giveBack('shell');
    host.stop();
    clock.after(stopSettleMs, () => this.#holder === 'shell' && this.#takeBack());
  }

  copy(text: string): boolean {
    const { terminal, multiplexer } = this.features;
    const sequence = clipboardSequence(text, multiplexer);
    if (sequence === undefined || terminal === 'linux' || this.#holder !== 'us') return false;
    this.#writer.write(sequence);
    if (multiplexer === 'tmux') this.#parts.host.copyToTmux(text);
    return true;
  }

  bell(): void {
    if (this.#holder === 'us') this.#writer.write('\x07');
  }

  mouse(isOn: boolean): void {
    if (isOn === this.#hasMouse) return;
    this.#hasMouse = isOn;
    if (this.#holder === 'us') this.#writer.write(isOn ? mouseReports.on : mouseReports.off);
  }

  title(text: string): void {
    if (!this.#hasTitle || this.#holder !== 'us') return;
    this.#writer.write(`\x1b]0;${text.replace(/\p{C}/gu, ' ').slice(0, titleMaxLength)}\x07`);
  }

  close(): void {
    // The caller is shutting down, so a forced exit is not needed.
    this.#endTimer?.cancel();
    this.#close();
  }

  #setBackground(background: Background | undefined): void {
    if (background !== undefined) this.#features = { ...this.#features, background };
  }

  #askWidth(): void {
    const { unicode, isConsole } = this.#features;
    if (!unicode || isConsole) return;
    this.#writer.write(widthQuestion);
    this.#widthTimer = this.#parts.clock.after(widthAnswerMs, () => this.#endWidth());
  }

  #widthCame(column: number): void {
    if (this.#isWidthKnown) return;
    this.#isWidthKnown = true;
    if (column > 2) {
      this.#features = { ...this.#features, unicode: false };
      this.#painter.avoidNarrow();
    }
    this.#endWidth();
  }

  #endWidth(): void {
    this.#widthTimer?.cancel();
    this.#widthTimer = undefined;
    this.#tell({ kind: 'drained' });
  }

  /** The Linux console would print the title as text. */
  get #hasTitle(): boolean {
    return this.features.terminal === 'xterm-256color';
  }

  #tell(event: TerminalEvent): void {
    if (this.#holder === 'us') this.#listener(event);
  }

  #take(): void {
    const { input, output, host } = this.#parts;
    input.setRawMode(true);
    input.resume();
    this.#size = sizeOf(output);
    this.#painter.resize(this.#size);
    const saved = this.#hasTitle && !this.#isTitleSaved ? title.save : '';
    this.#isTitleSaved = this.#hasTitle;
    this.#writer.write(saved + this.#painter.enter() + (this.#hasMouse ? mouseReports.on : ''));
    host.holds(true);
  }

  #takeBack(): void {
    if (this.#holder === 'nobody') return;
    this.#holder = 'us';
    this.#take();
    // Force a full redraw, since the size may also have changed.
    this.#listener({ kind: 'resize', size: this.#size });
  }

  /** Releases the screen but keeps reading input. */
  #leave(next: Holder): void {
    this.#holder = next;
    this.#widthTimer?.cancel();
    this.#widthTimer = undefined;
    this.#keys.reset();
    const mouse = this.#hasMouse ? mouseReports.off : '';
    this.#writer.last(mouse + this.#painter.leave() + (this.#isTitleSaved ? title.restore : ''));
    this.#isTitleSaved = false;
  }

  #giveBack(next: Holder): void {
    this.#leave(next);
    this.#releaseKeys();
  }

  #releaseKeys(): void {
    const { input, host } = this.#parts;
    input.pause();
    input.setRawMode(false);
    host.holds(false);
  }

  #wire(): TerminalWire {
    const size = (): Size => this.#size;
    return {
      get size() {
        return size();
      },
      onInput: (listener) => {
        this.#wireInput = listener;
      },
      onResize: (listener) => {
        this.#wireResize = listener;
      },
      write: (bytes) => {
        this.#writer.write(bytes);
        return this.#writer.taken();
      },
    };
  }

  #end(exit: number): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#close();
    const { clock, host } = this.#parts;
    this.#endTimer = clock.after(endMaxMs, () => host.exit(exit));
    this.#listener({ kind: 'ended', exit });
  }

  #crash(error: unknown): void {
    const { host } = this.#parts;
    this.#close();
    host.say(
      `skep: the terminal UI crashed; please report it and attach the crash log: ${host.recordCrash(error)}`,
    );
    host.exit(crashExit);
  }

  #close(): void {
    if (this.#holder === 'nobody') return;
    if (this.#holder === 'us') this.#giveBack('nobody');
    if (this.#holder === 'wire') {
      this.#writer.last(cleared);
      this.#releaseKeys();
    }
    this.#holder = 'nobody';
    this.#resizeTimer?.cancel();
    for (const each of this.#undo.splice(0)) each();
    this.#painter.close();
    this.#writer.close();
  }

  #resized(): void {
    this.#resizeTimer ??= this.#parts.clock.after(resizeEveryMs, () => {
      this.#resizeTimer = undefined;
      this.#size = sizeOf(this.#parts.output);
      if (this.#holder === 'wire') this.#wireResize(this.#size);
      if (this.#holder !== 'us') return;
      this.#painter.resize(this.#size);
      this.#listener({ kind: 'resize', size: this.#size });
    });
  }

  #listenToStreams(): void {
    const { input, output } = this.#parts;
    const onData = (bytes: Uint8Array): void => {
      if (this.#holder === 'wire') this.#wireInput(bytes);
      else if (this.#holder === 'us') this.#keys.feed(bytes);
    };
    const onEnd = (): void => this.#end(closedLineExit);
    const onResize = (): void => this.#resized();
    input.on('data', onData);
    input.on('end', onEnd);
    input.on('close', onEnd);
    // Never removed, so an error after closing cannot crash the process.
    input.on('error', onEnd);
    output.on('resize', onResize);
    this.#undo.push(() => {
      input.off('data', onData);
      input.off('end', onEnd);
      input.off('close', onEnd);
      output.off('resize', onResize);
    });
    this.#writer.onDrained(() => this.#tell({ kind: 'drained' }));
  }

  #listenToProcess(): void {
    const { host } = this.#parts;
    for (const [name, exit] of Object.entries(exits) as [EndSignal, number][])
      this.#undo.push(
        host.onSignal(name, () => {
          // While the terminal is lent, these signals reach the whole process group but are meant for the editor.
          if (this.#holder === 'borrower' && (name === 'SIGINT' || name === 'SIGQUIT')) return;
          this.#end(exit);
        }),
      );
    this.#undo.push(
      host.onSignal('SIGTSTP', () => {
        // The editor suspends itself, but the shell regains the terminal only if the whole group stops.
        if (this.#holder === 'borrower') host.stop();
        else this.suspend();
      }),
      host.onSignal('SIGCONT', () => {
        // Also reclaim the terminal after an external SIGSTOP, since the shell used it in the meantime.
        if (this.#holder === 'shell' || this.#holder === 'us') this.#takeBack();
      }),
      host.onCrash((error) => this.#crash(error)),
      host.onExit(() => this.#close()),
    );
  }
}

/** A terminal of unknown size reports 0. */
function sizeOf({ columns, rows }: TerminalOutput): Size {
  return columns > 0 && rows > 0 ? { columns, rows } : { columns: 80, rows: 24 };
}
