/**
 * A console client like the UI and CLI: it exchanges frames and renders them in a terminal emulator. For testing
 * sessions without a server in between.
 */

import xterm from '@xterm/headless';
import type { ConsoleRequest } from '../../../src/agent/links/stream-service.ts';
import { type Control, controlSchema, packFrame, unpackFrame } from '../../../src/api/cells/stream-frames.ts';
import type { Socket } from '../../../src/base/socket.ts';
import { socketPair } from '../socket-pair.ts';

type OpenRequest = Extract<ConsoleRequest, { kind: 'console' }>;

export interface TestConsole {
  /** Control frames so far. */
  readonly controls: readonly Control[];
  /** The session ID from the `opened` frame, or '' until that arrives. */
  readonly session: string;
  /** The program's output so far, as text. */
  output(): string;
  /** Returns the text of each terminal row, then the cursor position and the active screen. */
  grid(): Promise<string>;
  type(text: string): Promise<void>;
  control(message: Control): Promise<void>;
  resize(columns: number, rows: number): Promise<void>;
  /** Detaches by closing the socket. */
  leave(): void;
  /** Resolves when `serve` ends, with the error if it failed. */
  readonly ended: Promise<unknown>;
}

export interface ConsoleServer {
  serve(socket: Socket, request: ConsoleRequest, signal: AbortSignal): Promise<void>;
}

const defaults = { kind: 'console', watch: false, args: [], by: 'tester', via: 'server-a' } as const;

export function openConsole(
  server: ConsoleServer,
  request: Partial<OpenRequest> & Pick<OpenRequest, 'instanceGuid'>,
): TestConsole {
  const { left, right } = socketPair();
  const size = request.size ?? { columns: 80, rows: 24 };
  const terminal = new xterm.Terminal({ cols: size.columns, rows: size.rows, allowProposedApi: true });
  const controls: Control[] = [];
  const state = { session: '', output: '' };
  const gone = new AbortController();
  void right.closed.then(() => gone.abort());
  const ended = server
    .serve(right, { ...defaults, ...request, size, args: [...(request.args ?? [])] }, gone.signal)
    .then(() => undefined)
    .catch((error: unknown) => error)
    .finally(() => right.close());
  void (async () => {
    for await (const data of left.messages) {
      const frame = typeof data === 'string' ? undefined : unpackFrame(data);
      if (frame?.channel === 'stdout') {
        state.output += new TextDecoder().decode(frame.payload);
        terminal.write(frame.payload);
      }
      if (frame?.channel !== 'control') continue;
      const message = controlSchema.parse(JSON.parse(new TextDecoder().decode(frame.payload)));
      controls.push(message);
      if (message.kind === 'opened') state.session = message.session ?? '';
      if ((message.kind === 'opened' || message.kind === 'resize') && message.size !== undefined) {
        terminal.resize(message.size.columns, message.size.rows);
      }
    }
  })();
  const encoder = new TextEncoder();
  const control = (message: Control): Promise<void> =>
    left.send(packFrame('control', encoder.encode(JSON.stringify(message))));
  return {
    controls,
    get session() {
      return state.session;
    },
    output: () => state.output,
    async grid() {
      await new Promise<void>((resolve) => terminal.write('', resolve));
      const { active } = terminal.buffer;
      const rows = Array.from({ length: terminal.rows }, (_, row) =>
        (active.getLine(active.baseY + row)?.translateToString(true) ?? '').trimEnd(),
      );
      return [...rows, `${active.type} ${active.cursorX},${active.cursorY}`].join('\n');
    },
    type: (text) => left.send(packFrame('stdin', encoder.encode(text))),
    control,
    resize(columns, rows) {
      terminal.resize(columns, rows);
      return control({ kind: 'resize', size: { columns, rows } });
    },
    leave: () => left.close(),
    ended,
  };
}
