/** Keeps the output tail of a command run inside an instance. The engine does not log such commands. */

import { packFrame } from '../../api/cells/stream-frames.ts';
import type { Socket } from '../../base/socket.ts';
import type { Hide } from '../core/hide-secrets.ts';
import { drain, sendControl } from '../links/send.ts';
import type { LogsRequest } from '../links/stream-service.ts';
import type { LogLine } from '../runtime.ts';

/** The output is stored as the task's result, which is limited to 51,200 bytes. */
export const maxChars = 16_000;
const droppedText = '[earlier output was not kept]';
/** Long lines are omitted, because truncating one mid-secret would defeat masking. */
const longLineText = '[line omitted: too long]';

type Stream = LogLine['stream'];

export class KeptOutput {
  #hide: Hide;
  #lines: LogLine[] = [];
  #chars = 0;
  #dropped = 0;
  #isOver = false;
  readonly #waiting = new Set<() => void>();
  readonly #open = { stdout: openLine(), stderr: openLine() };

  constructor(hide: Hide) {
    this.#hide = hide;
  }

  /** Restores output from a task record. */
  static of(text: string, at: number): KeptOutput {
    const output = new KeptOutput((line) => line);
    const lines = text === '' ? [] : text.replace(/\n$/, '').split('\n');
    output.#lines = lines.map((line) => ({ at, stream: 'stdout', text: line }));
    output.#isOver = true;
    return output;
  }

  add(stream: Stream, data: Uint8Array, at: number): void {
    const open = this.#open[stream];
    const parts = (open.text + open.decoder.decode(data, { stream: true })).split('\n');
    open.text = (parts.pop() ?? '').slice(0, maxChars);
    this.#keep(parts.map((text) => ({ at, stream, text })));
  }

  /** Masks the secrets permanently, because the cell discards them along with the instance. */
  end(at: number): void {
    const streams = (['stdout', 'stderr'] as const).filter((stream) => this.#open[stream].text !== '');
    this.#keep(streams.map((stream) => ({ at, stream, text: this.#open[stream].text })));
    this.#lines = this.lines;
    this.#hide = (line) => line;
    this.#isOver = true;
  }

  get lines(): LogLine[] {
    return this.#from(0);
  }

  get text(): string {
    const lines = [...(this.#dropped > 0 ? [droppedText] : []), ...this.lines.map(({ text }) => text)];
    return lines.map((line) => `${line}\n`).join('');
  }

  async serve(socket: Socket, { follow, tail, since = 0 }: LogsRequest, signal: AbortSignal): Promise<void> {
    await sendControl(socket, { kind: 'opened' });
    void drain(socket);
    const count = (): number => this.#dropped + this.#lines.length;
    let sent = tail === undefined ? 0 : Math.max(0, count() - tail);
    do {
      const lines = this.#from(sent).filter(({ at }) => at >= since);
      if (sent < this.#dropped && lines[0])
        lines.unshift({ ...lines[0], stream: 'stderr', text: droppedText });
      sent = count();
      for (const { stream, ...frame } of lines)
        await socket.send(packFrame(stream, new TextEncoder().encode(JSON.stringify(frame))));
      if (follow && sent === count() && !this.#isOver) await this.#change(signal);
    } while (follow && !signal.aborted && (sent < count() || !this.#isOver));
    await sendControl(socket, { kind: 'exit' });
  }

  /** @param first a line index that includes dropped lines */
  #from(first: number): LogLine[] {
    const lines = this.#lines.slice(Math.max(0, first - this.#dropped));
    return lines.map((line) => ({ ...line, text: this.#hide(line.text) }));
  }

  #keep(lines: readonly LogLine[]): void {
    for (const line of lines) {
      const kept = line.text.length < maxChars ? line : { ...line, text: longLineText };
      this.#lines.push(kept);
      this.#chars += kept.text.length + 1;
    }
    let surplus = 0;
    while (this.#chars > maxChars) this.#chars -= (this.#lines[surplus++]?.text.length ?? 0) + 1;
    this.#dropped += this.#lines.splice(0, surplus).length;
    for (const wake of this.#waiting) wake();
  }

  #change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal.addEventListener('abort', wake);
      if (signal.aborted) wake();
    });
  }
}

const openLine = () => ({ text: '', decoder: new TextDecoder() });
