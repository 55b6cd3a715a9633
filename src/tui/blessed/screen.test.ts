import { EventEmitter } from 'node:events';
import { describe, expect, test } from 'vitest';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import { attrOf, canvasOf, createFrame, type Frame } from '../core/screen/frame.ts';
import type { Terminal, TerminalEvent } from '../terminal.ts';
import type { TerminalHost } from './process-host.ts';
import { clipboardMaxBytes, profileOf } from './profile.ts';
import { openTerminal } from './screen.ts';
import type { Writer } from './writer.ts';

interface World {
  readonly clock: VirtualClock;
  readonly terminal: Terminal;
  readonly events: TerminalEvent[];
  /** Calls made to the process and stdin, such as `exit 143`, `raw` and `cooked`. */
  readonly log: string[];
  readonly output: EventEmitter & { columns: number; rows: number };
  type(text: string): void;
  endInput(): void;
  signal(name: string): void;
  crash(error: unknown): void;
  /** Stalls or resumes the terminal's output. */
  stall(stalled: boolean): void;
  written(): string;
}

/** @param width the column width that the terminal reports for a box-drawing character, or null for no reply */
function open(env: Record<string, string> = {}, width: number | null = 1): World {
  const clock = virtualClock();
  const log: string[] = [];
  const events: TerminalEvent[] = [];
  const output = Object.assign(new EventEmitter(), { columns: 20, rows: 4 });
  const input = Object.assign(new EventEmitter(), {
    setRawMode: (raw: boolean) => log.push(raw ? 'raw' : 'cooked'),
    resume: () => undefined,
    pause: () => undefined,
  });
  const process = new EventEmitter();
  let written = '';
  let stalled = false;
  let drained: () => void = () => undefined;
  const writer: Writer = {
    write(data) {
      written += typeof data === 'string' ? data : Buffer.from(data).toString();
    },
    get busy() {
      return stalled;
    },
    get written() {
      return written.length;
    },
    onDrained(listener) {
      drained = listener;
    },
    taken: () => Promise.resolve(),
    last(data) {
      written += data;
    },
    close: () => log.push('closed'),
  };
  const hook =
    (name: string) =>
    (run: (error: unknown) => void): (() => void) => {
      process.on(name, run);
      return () => process.off(name, run);
    };
  const host: TerminalHost = {
    onSignal: (name, run) => hook(name)(run),
    onCrash: hook('crash'),
    onExit: hook('exit'),
    stop: () => log.push('stop'),
    exit: (status) => log.push(`exit ${status}`),
    holds: (held) => log.push(held ? 'held' : 'released'),
    copyToTmux: (text) => log.push(`tmux ${text}`),
    recordCrash: () => '/crash.txt',
    say: (line) => log.push(line),
  };
  const terminal = openTerminal({
    input,
    output,
    makeWriter: () => writer,
    profile: profileOf({ TERM: 'xterm-256color', LANG: 'C.UTF-8', ...env }),
    clock,
    host,
  });
  if (width !== null) input.emit('data', Buffer.from(`\x1b[2;${1 + width}R`));
  terminal.listen((event) => events.push(event));
  return {
    clock,
    terminal,
    events,
    log,
    output,
    type: (text) => void input.emit('data', Buffer.from(text)),
    endInput: () => void input.emit('end'),
    signal: (name) => void process.emit(name),
    crash: (error) => void process.emit('crash', error),
    stall(next) {
      stalled = next;
      if (!next) drained();
    },
    written: () => written,
  };
}

function frameOf(text: string): Frame {
  const frame = createFrame(20, 4);
  canvasOf(frame).text(0, 0, text, attrOf({}));
  return frame;
}

const leftScreen = '\x1b[?1049l';

describe('drawing', () => {
  test('skips drawing while output is stalled and emits drained when it resumes', () => {
    const { terminal, stall, written, events } = open();
    stall(true);
    const before = written();
    expect(terminal.draw(frameOf('one'))).toBe(false);
    expect(written()).toBe(before);
    stall(false);
    expect(events).toEqual([{ kind: 'drained' }]);
    expect(terminal.draw(frameOf('two'))).toBe(true);
    expect(written()).toContain('two');
  });

  test('writes nothing after close', () => {
    const { terminal, written } = open();
    terminal.close();
    const before = written();
    expect(terminal.draw(frameOf('late'))).toBe(true);
    terminal.bell();
    terminal.title('late');
    terminal.close();
    expect(written()).toBe(before);
  });
});

describe('box-drawing character width detection', () => {
  const line = frameOf('─é語');
  test('delays the first frame until the reply or the timeout', async () => {
    const { terminal, clock, written, events, type } = open({}, null);
    expect(written().endsWith('─\x1b[6n')).toBe(true);
    expect(terminal.draw(line)).toBe(false);
    await clock.advance(300);
    expect(events).toEqual([{ kind: 'drained' }]);
    expect(terminal.draw(line)).toBe(true);
    // A late reply still applies and is not treated as a key.
    type('\x1b[2;3R');
    expect(events).toEqual([{ kind: 'drained' }, { kind: 'drained' }]);
    expect(terminal.features.unicode).toBe(false);
  });
  test('draws all characters if the width is one column', () => {
    const { terminal, written } = open();
    terminal.draw(line);
    expect(written().slice(-40)).toContain('─é語');
    expect(terminal.features.unicode).toBe(true);
  });
  test('draws only ASCII and wide characters if the width is two columns', () => {
    const { terminal, written } = open({}, 2);
    terminal.draw(line);
    expect(written().slice(-40)).toContain('??語');
    expect(terminal.features.unicode).toBe(false);
  });
  test('is skipped without UTF-8 or on the Linux console', () => {
    for (const env of [{ LANG: 'C' }, { TERM: 'linux' }])
      expect(open(env, null).written()).not.toContain('[6n');
  });
});

test('throttles a burst of resizes and ends with the final size', async () => {
  const { clock, output, events, terminal } = open();
  for (let columns = 21; columns <= 120; columns += 1) {
    output.columns = columns;
    output.emit('resize');
    await clock.advance(3);
  }
  await clock.advance(100);
  expect(events.length).toBeLessThan(8);
  expect(events.at(-1)).toEqual({ kind: 'resize', size: { columns: 120, rows: 4 } });
  expect(terminal.size).toEqual({ columns: 120, rows: 4 });
});

test('defaults to 80x24 when the terminal reports no size', async () => {
  const { clock, output, terminal } = open();
  Object.assign(output, { columns: 0, rows: 0 });
  output.emit('resize');
  await clock.advance(100);
  expect(terminal.size).toEqual({ columns: 80, rows: 24 });
});

describe('shutdown', () => {
  test.each([
    ['SIGTERM', 143],
    ['SIGINT', 130],
    ['SIGHUP', 129],
    ['SIGQUIT', 131],
  ])('%s restores the terminal, emits ended and forces an exit after 3 s', async (name, exit) => {
    const { clock, signal, events, log, written } = open();
    signal(name);
    signal(name);
    expect(written()).toContain(leftScreen);
    expect(log.slice(-3)).toEqual(['cooked', 'released', 'closed']);
    expect(events).toEqual([{ kind: 'ended', exit }]);
    await clock.advance(2_999);
    expect(log).not.toContain(`exit ${exit}`);
    await clock.advance(1);
    expect(log).toContain(`exit ${exit}`);
  });

  test('does not force an exit after close', async () => {
    const { clock, signal, terminal, log } = open();
    signal('SIGTERM');
    terminal.close();
    await clock.advance(10_000);
    expect(log.some((line) => line.startsWith('exit'))).toBe(false);
    expect(clock.pendingTimers).toBe(0);
  });

  test('treats the end of input as SIGHUP', () => {
    const { endInput, events } = open();
    endInput();
    expect(events).toEqual([{ kind: 'ended', exit: 129 }]);
  });

  test('restores the terminal, then records an uncaught error', () => {
    const { crash, log, written } = open();
    crash(new Error('why'));
    expect(written()).toContain(leftScreen);
    expect(log.at(-1)).toBe('exit 70');
    expect(log.at(-2)).toContain('/crash.txt');
  });
});

describe('sharing the terminal with another program', () => {
  test('lend restores the terminal and ignores input until it is returned', async () => {
    const { terminal, written, type, events, log } = open();
    terminal.draw(frameOf('first'));
    const result = await terminal.lend(() => {
      expect(written()).toContain(leftScreen);
      expect(log.at(-1)).toBe('released');
      type('x');
      expect(terminal.draw(frameOf('hidden'))).toBe(true);
      return Promise.resolve(7);
    });
    expect(result).toBe(7);
    expect(written()).not.toContain('hidden');
    expect(log.at(-1)).toBe('held');
    expect(events).toEqual([{ kind: 'resize', size: { columns: 20, rows: 4 } }]);
    const before = written().length;
    terminal.draw(frameOf('first'));
    expect(written().slice(before)).toContain('first');
  });

  test('while lent, ignores SIGINT and SIGQUIT and suspends the group on Ctrl-Z', async () => {
    const { terminal, signal, events, log } = open();
    const result = await terminal.lend(() => {
      signal('SIGINT');
      signal('SIGQUIT');
      signal('SIGTSTP');
      return Promise.resolve('saved');
    });
    expect(result).toBe('saved');
    expect(events.map(({ kind }) => kind)).toEqual(['resize']);
    expect(log.filter((line) => line === 'stop')).toHaveLength(1);
    signal('SIGINT');
    expect(events.at(-1)).toEqual({ kind: 'ended', exit: 130 });
  });

  test('ends on SIGTERM while lent', async () => {
    const { terminal, signal, events } = open();
    await terminal.lend(() => {
      signal('SIGTERM');
      return Promise.resolve();
    });
    expect(events).toEqual([{ kind: 'ended', exit: 143 }]);
  });

  test('reclaims the terminal when the other program fails', async () => {
    const { terminal, log } = open();
    await expect(terminal.lend(() => Promise.reject(new Error('no editor')))).rejects.toThrow('no editor');
    expect(log.at(-1)).toBe('held');
  });

  test('handOver passes through raw bytes and resizes', async () => {
    const { terminal, type, output, clock, written, events } = open();
    const seen: string[] = [];
    await terminal.handOver(async (wire) => {
      wire.onInput((bytes) => seen.push(Buffer.from(bytes).toString()));
      wire.onResize(({ columns }) => seen.push(`size ${columns}`));
      type('\x1b');
      type('[A\x1b[200~');
      output.columns = 33;
      output.emit('resize');
      await clock.advance(100);
      await wire.write(Buffer.from('\x1b[38;2;1;2;3mtrue colour'));
    });
    expect(seen).toEqual(['\x1b', '[A\x1b[200~', 'size 33']);
    expect(written()).toContain('\x1b[38;2;1;2;3mtrue colour');
    expect(written().slice(written().indexOf('true colour'))).toContain('\x1b[?1003l');
    expect(events).toEqual([{ kind: 'resize', size: { columns: 33, rows: 4 } }]);
  });

  test('suspend releases the terminal until SIGCONT', async () => {
    const { terminal, signal, log, events, clock } = open();
    terminal.suspend();
    expect(log.slice(-3)).toEqual(['cooked', 'released', 'stop']);
    signal('SIGCONT');
    expect(log.at(-1)).toBe('held');
    await clock.advance(1_000);
    expect(events).toEqual([{ kind: 'resize', size: { columns: 20, rows: 4 } }]);
  });

  test('resumes automatically if the process could not be suspended', async () => {
    const { terminal, clock, log } = open();
    terminal.suspend();
    await clock.advance(100);
    expect(log.at(-1)).toBe('held');
  });
});

describe('copy', () => {
  const copied = (env: Record<string, string>, text = 'web/0'): string => {
    const { terminal, written } = open(env);
    const before = written().length;
    expect(terminal.copy(text)).toBe(true);
    return written().slice(before);
  };
  const sequence = `\x1b]52;c;${Buffer.from('web/0').toString('base64')}\x07`;

  test('reaches the terminal, through tmux and screen', () => {
    expect(copied({})).toBe(sequence);
    expect(copied({ TMUX: '/tmp/tmux' })).toContain(`\x1bPtmux;\x1b${sequence}\x1b\\`);
    expect(copied({ STY: '1.pts' })).toBe(`\x1bP${sequence}\x1b\\`);
    const long = copied({ STY: '1.pts' }, 'x'.repeat(500));
    const parts = long.split('\x1b\\').filter((part) => part !== '');
    expect(parts.every((part) => part.startsWith('\x1bP') && part.length <= 78)).toBe(true);
    expect(parts.map((part) => part.slice(2)).join('')).toContain(
      Buffer.from('x'.repeat(500)).toString('base64'),
    );
  });

  test('also runs a tmux command, since tmux ignores the sequence by default', () => {
    const { terminal, log } = open({ TMUX: '/tmp/tmux' });
    terminal.copy('web/0');
    expect(log.at(-1)).toBe('tmux web/0');
  });

  test('returns false when the terminal would silently drop the text', () => {
    const { terminal } = open();
    expect(terminal.copy('x'.repeat(clipboardMaxBytes))).toBe(true);
    expect(terminal.copy('é'.repeat(clipboardMaxBytes / 2 + 1))).toBe(false);
    expect(open({ TERM: 'linux' }).terminal.copy('x')).toBe(false);
  });
});

test('strips control characters from the title and sets none on the Linux console', () => {
  const { terminal, written } = open();
  terminal.title('a\x07\x1b[2Jb');
  expect(written()).toContain('\x1b]0;a  [2Jb\x07');
  const console = open({ TERM: 'linux' });
  console.terminal.title('x');
  expect(console.written()).not.toContain('\x1b]0');
});

test.each([
  [{}, '\x1b]11;rgb:fdfd/f6f6/e3e3\x1b\\', 'light'],
  [{ COLORFGBG: '0;15' }, '\x1b]11;rgb:00/2b/36\x07', 'dark'],
  [{ COLORFGBG: '0;default;15' }, '', 'light'],
  [{ COLORFGBG: '15;0' }, '', 'dark'],
  [{}, '\x1b]11;nonsense\x07', undefined],
])('with %j and the reply %j, the background is %s', (env, reply, background) => {
  const { terminal, written, type, events } = open(env);
  expect(written()).toContain('\x1b]11;?');
  for (const character of reply) type(character);
  expect(terminal.features.background).toBe(background);
  expect(events.filter(({ kind }) => kind === 'key')).toEqual([]);
});

test('the Linux console is assumed to be dark, since it cannot be queried', () => {
  expect(open({ TERM: 'linux' }).terminal.features.background).toBe('dark');
});
