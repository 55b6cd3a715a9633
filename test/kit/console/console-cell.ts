/** A fake cell end of a console stream. It records what it receives, and the test controls what it sends. */

import { type Control, packFrame, unpackFrame } from '../../../src/api/cells/stream-frames.ts';
import type { Socket } from '../../../src/base/socket.ts';
import type { StreamOptions } from '../../../src/client/urls.ts';
import type { Size } from '../../../src/tui/core/screen/key.ts';

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The cell's end of one stream. */
export class CellEnd {
  readonly query: StreamOptions;
  readonly cut: () => void;
  readonly controls: Control[] = [];
  input = '';
  readonly #socket: Socket;
  #closed = false;
  #offset = 0;
  /** Set to false to simulate a program that stops reading its input. */
  reads = true;
  #resume: () => void = () => undefined;

  constructor(query: StreamOptions, socket: Socket, cut: () => void) {
    this.query = query;
    this.cut = cut;
    this.#socket = socket;
    void this.#read();
    void socket.closed.then(() => {
      this.#closed = true;
    });
  }
  get closed(): boolean {
    return this.#closed;
  }
  async #read(): Promise<void> {
    for await (const data of this.#socket.messages) {
      if (!this.reads) await new Promise<void>((resolve) => (this.#resume = resolve));
      const frame = typeof data === 'string' ? undefined : unpackFrame(data);
      if (frame?.channel === 'stdin') await this.#receive(frame.payload);
      else if (frame !== undefined) {
        const control = JSON.parse(new TextDecoder().decode(frame.payload)) as Control;
        if (control.kind === 'inputFrom') this.#offset = control.offset;
        else this.controls.push(control);
      }
    }
  }
  async #receive(bytes: Uint8Array): Promise<void> {
    this.input += new TextDecoder().decode(bytes);
    this.#offset += bytes.length;
    await this.says({ kind: 'inputAck', offset: this.#offset }).catch(() => undefined);
  }
  readOn(): void {
    this.reads = true;
    this.#resume();
  }
  async says(control: Control): Promise<void> {
    await this.#socket.send(packFrame('control', encode(JSON.stringify(control))));
  }
  async prints(text: string): Promise<void> {
    await this.#socket.send(packFrame('stdout', encode(text)));
  }
  opens(session = 'cell-1.abc', resumed = false, size: Size = { columns: 80, rows: 22 }): Promise<void> {
    return this.says({ kind: 'opened', session, resumed, size });
  }
  sizes(): Size[] {
    return this.controls.flatMap((control) => (control.kind === 'resize' ? [control.size] : []));
  }
}
