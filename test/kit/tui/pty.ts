/**
 * Runs a program in a real pseudo-terminal, with an emulator to read the screen. For end-to-end tests of interactive
 * commands.
 */
import { type IPty, spawn } from '@lydell/node-pty';
import xterm from '@xterm/headless';
import { eventually } from '../wait.ts';

export interface TestTerminal {
  readonly pid: number;
  type(keys: string): void;
  resize(columns: number, rows: number): void;
  /** The raw output, including control sequences. */
  output(): string;
  /** Returns the visible lines without trailing spaces. */
  screen(): Promise<string>;
  /** Resolves with the screen once it matches. */
  untilScreen(pattern: RegExp): Promise<string>;
  /** Hangs up, as when a connection drops. The program gets SIGHUP and can no longer write. */
  hangUp(): void;
  /** The exit status of the program. */
  readonly ended: Promise<number>;
  /** Kills the program if it is still running. */
  close(): Promise<void>;
}

export interface TerminalOptions {
  readonly columns: number;
  readonly rows: number;
  readonly env?: NodeJS.ProcessEnv;
}

export function openTerminal(
  program: readonly [string, ...string[]],
  options: TerminalOptions,
): TestTerminal {
  const [command, ...args] = program;
  const { columns, rows } = options;
  const pty: IPty = spawn(command, args, {
    cols: columns,
    rows,
    name: options.env?.['TERM'] || 'xterm-256color',
    env: defined({ ...process.env, ...options.env }),
  });
  const emulator = new xterm.Terminal({ cols: columns, rows, allowProposedApi: true });
  let output = '';
  let running = true;
  pty.onData((data) => {
    output += data;
    emulator.write(data);
  });
  // Answer terminal queries, such as the cursor position, as a real terminal would.
  emulator.onData((data) => running && pty.write(data));
  const ended = new Promise<number>((resolve) =>
    pty.onExit(({ exitCode }) => {
      running = false;
      resolve(exitCode);
    }),
  );
  const screen = async (): Promise<string> => {
    await new Promise<void>((resolve) => emulator.write('', resolve));
    return visibleText(emulator);
  };
  return {
    pid: pty.pid,
    type: (keys) => pty.write(keys),
    resize(newColumns, newRows) {
      emulator.resize(newColumns, newRows);
      pty.resize(newColumns, newRows);
    },
    output: () => output,
    screen,
    untilScreen: (pattern) =>
      eventually(`the terminal shows ${pattern}`, async () => {
        const seen = await screen();
        if (pattern.test(seen)) return seen;
        throw new Error(`it ${running ? 'runs' : 'has ended'} and shows\n${seen}`);
      }),
    hangUp() {
      running = false;
      // `destroy` is missing from node-pty's types.
      (pty as unknown as { destroy(): void }).destroy();
    },
    ended,
    async close() {
      if (running) pty.kill('SIGKILL');
      await ended;
      emulator.dispose();
    },
  };
}

export function visibleText(emulator: xterm.Terminal): string {
  const { active } = emulator.buffer;
  const lines = Array.from({ length: emulator.rows }, (_, row) =>
    (active.getLine(active.baseY + row)?.translateToString(true) ?? '').trimEnd(),
  );
  return lines.join('\n').trimEnd();
}

/** Drops unset variables, which node-pty would pass as the string "undefined". */
function defined(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([, value]) => value !== undefined));
}
