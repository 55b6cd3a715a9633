/**
 * Runs the terminal adapter in a real pseudo-terminal under a real shell. However the program ends, the terminal must
 * be restored and the exit status must be correct.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { openTerminal, type TestTerminal } from '../kit/tui/pty.ts';
import { eventually } from '../kit/wait.ts';

const root = join(import.meta.dirname, '../..');
const program = `${join(root, 'node_modules/.bin/node')} ${join(root, 'test/tui/terminal-program.ts')}`;
const ui = `${join(root, 'node_modules/.bin/node')} ${join(root, 'test/tui/app-program.ts')}`;
const open: TestTerminal[] = [];

afterEach(async () => {
  for (const terminal of open.splice(0)) await terminal.close();
});

/** A shell at its prompt. */
async function shell(env: NodeJS.ProcessEnv = {}): Promise<TestTerminal> {
  const terminal = openTerminal(['/bin/bash', '--norc', '-i'], {
    columns: 70,
    rows: 16,
    env: { TERM: 'xterm-256color', LANG: 'C.UTF-8', LC_ALL: '', NO_COLOR: '', PS1: 'prompt> ', ...env },
  });
  open.push(terminal);
  await terminal.untilScreen(/prompt>/);
  return terminal;
}

/** Records the terminal settings, starts the program and waits for its first frame. Returns its PID. */
async function running(terminal: TestTerminal): Promise<number> {
  terminal.type(`echo before $(stty -g); ${program}; echo "status=$?" after $(stty -g)\r`);
  return Number(/pid=(\d+)/.exec(await terminal.untilScreen(/pid=\d+/))?.[1]);
}

/** Asserts that the settings, main screen and cursor are restored. Returns the exit status. */
async function restored(terminal: TestTerminal): Promise<number> {
  const [, status, after] = await eventually('the shell continues', async () => {
    const found = /status=(\d+) after ([0-9a-f:]+)/.exec(terminal.output());
    if (found === null) throw new Error(await terminal.screen());
    return found;
  });
  const [, before] = /before ([0-9a-f:]+)/.exec(terminal.output()) ?? [];
  expect(before).toMatch(/^[0-9a-f:]{60,}$/);
  expect(after).toBe(before);
  const last = (mode: string): string => /.$/.exec(lastMatch(terminal.output(), mode))?.[0] ?? '';
  // The Linux console has no alternate screen.
  expect(last('1049')).not.toBe('h');
  expect(last('25')).toBe('h');
  for (const mode of ['1002', '1003', '1006']) expect(last(mode)).not.toBe('h');
  return Number(status);
}

const lastMatch = (output: string, mode: string): string =>
  output.match(new RegExp(`\\x1b\\[\\?${mode}[hl]`, 'g'))?.at(-1) ?? '';

describe('restores the terminal however the program ends', () => {
  test.each([
    ['a normal quit (q)', 'q', 0],
    ['a direct process exit (x)', 'x', 5],
    ['an uncaught exception (t)', 't', 70],
    ['an unhandled rejection (p)', 'p', 70],
  ])('%s', async (_, key, exit) => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-terminal-'));
    const terminal = await shell({ XDG_STATE_HOME: folder });
    await running(terminal);
    terminal.type(key);
    expect(await restored(terminal)).toBe(exit);
    // The path may take several lines of the screen.
    const record = /crash\s*log:\s*(\S+?\.txt)/.exec((await terminal.screen()).replaceAll('\n', ''))?.[1];
    expect(record === undefined).toBe(exit !== 70);
    if (record !== undefined)
      expect(readFileSync(record, 'utf8')).toMatch(/on purpose[\s\S]*terminal-program\.ts/);
    rmSync(folder, { recursive: true });
  });

  test.each([
    ['SIGTERM', 143],
    ['SIGINT', 130],
    ['SIGHUP', 129],
    ['SIGQUIT', 131],
    ['SIGKILL', 137],
  ] as const)('%s', async (signal, exit) => {
    const terminal = await shell();
    process.kill(await running(terminal), signal);
    if (signal === 'SIGKILL') await terminal.untilScreen(/skep was killed; the terminal has been restored/);
    if (signal === 'SIGKILL') terminal.type('\r');
    expect(await restored(terminal)).toBe(exit);
  });

  test('suspended and resumed', async () => {
    const terminal = await shell();
    terminal.type(`echo before $(stty -g); ${program}\r`);
    const pid = await terminal.untilScreen(/pid=\d+/);
    terminal.type('z');
    await terminal.untilScreen(/Stopped/);
    terminal.type('echo "status=0" after $(stty -g)\r');
    await restored(terminal);
    terminal.type('fg\r');
    const back = await terminal.untilScreen(/key z/);
    expect(/pid=\d+/.exec(back)?.[0]).toBe(/pid=\d+/.exec(pid)?.[0]);
    terminal.type('a');
    await terminal.untilScreen(/key a/);
    terminal.type('q');
    await terminal.untilScreen(/prompt>$/);
  });

  test('stopped by SIGTSTP and resumed', async () => {
    const terminal = await shell();
    const pid = await running(terminal);
    process.kill(pid, 'SIGTSTP');
    await terminal.untilScreen(/Stopped/);
    terminal.type('fg\r');
    await terminal.untilScreen(/pid=/);
    terminal.type('q');
    await terminal.untilScreen(/prompt>$/);
    // The shell ran the rest of the command line when the program stopped.
    expect(await restored(terminal)).toBe(148);
  });

  test('exits on hangup', async () => {
    const terminal = openTerminal(['/bin/bash', '--norc', '-c', `exec ${program}`], {
      columns: 70,
      rows: 16,
    });
    open.push(terminal);
    const pid = Number(/pid=(\d+)/.exec(await terminal.untilScreen(/pid=\d+/))?.[1]);
    terminal.hangUp();
    await terminal.ended;
    expect(existsSync(`/proc/${pid}`)).toBe(false);
  });
});

describe('sharing the terminal', () => {
  test('lends it to an editor and takes it back', async () => {
    const terminal = await shell();
    await running(terminal);
    terminal.type('e');
    expect(await terminal.untilScreen(/lent/)).toMatch(/^ echo/m);
    terminal.type('\r');
    await terminal.untilScreen(/lent 0/);
    terminal.type('q');
    expect(await restored(terminal)).toBe(0);
  });

  test('hands it over in raw mode, and resets any modes left enabled', async () => {
    const terminal = await shell();
    await running(terminal);
    terminal.type('h');
    await terminal.untilScreen(/handed/);
    terminal.type('\x1b[A\x03');
    await terminal.untilScreen(/<"\\u001b\[A\\u0003">/);
    terminal.type('\x1d');
    await terminal.untilScreen(/^back *$/m);
    terminal.type('q');
    expect(await restored(terminal)).toBe(0);
  });
});

/** Types one byte at a time, then waits for buffered input to flush. */
async function typeSlowly(terminal: TestTerminal, keys: readonly string[], ms: number): Promise<void> {
  for (const byte of keys.join('')) {
    terminal.type(byte);
    await new Promise((resolve) => setTimeout(resolve, ms));
  }
  await new Promise((resolve) => setTimeout(resolve, 600));
}

describe('parses keys that arrive split or merged', () => {
  const none = { SSH_TTY: '', SSH_CONNECTION: '', MOSH_CONNECTION: '', TMUX: '', STY: '' };
  const places: readonly (readonly [string, NodeJS.ProcessEnv])[] = [
    ['without a word of SSH', none],
    ['over SSH', { ...none, SSH_TTY: '/dev/pts/9', SSH_CONNECTION: '10.0.0.1 1 10.0.0.2 22' }],
    ['in tmux', { ...none, TERM: 'tmux-256color', TMUX: '/tmp/tmux-0/default,1,0' }],
    ['in screen', { ...none, TERM: 'screen-256color', STY: '1.pts-0.host' }],
  ];

  const lines = places.flatMap(([name, env]) => [60, 200].map((ms) => [name, ms, env] as const));
  test.each(lines)('%s, %i ms between bytes', async (_, ms, env) => {
    const terminal = await shell(env);
    terminal.type(`${ui}; echo status=$?\r`);
    await terminal.untilScreen(/1:LRPs/);
    terminal.type(':scale payments-worker 3\r');
    await terminal.untilScreen(/Scale payments-worker/);
    // Retry, because a busy machine may delay a byte beyond the escape timeout.
    await eventually('the dialog stays open', async () => {
      if (!/Scale payments-worker/.test(await terminal.screen())) terminal.type(':scale payments-worker 3\r');
      await terminal.untilScreen(/Scale payments-worker/);
      await typeSlowly(terminal, ['\x1b[C', '\x1b[A', '\x1bOB', '\x1b[D'], ms);
      // If an arrow key were split, its Escape would close the dialog.
      expect(await terminal.screen()).toMatch(/Scale payments-worker/);
    });
    terminal.type('\x1b:scale web');
    expect(await terminal.untilScreen(/:scale web/)).not.toMatch(/Scale payments-worker/);
    terminal.type('\x1b\x03');
    await terminal.untilScreen(/status=0/);
  });
});

describe('terminal capabilities', () => {
  const terms = [
    ['xterm-256color', 256],
    ['tmux-256color', 256],
    ['screen-256color', 256],
    ['linux', 8],
    ['vt100', 0],
  ] as const;
  const matrix = terms.flatMap(([term, colours]) =>
    (['C', 'C.UTF-8'] as const).flatMap((lang) =>
      ['', '1'].map((noColour) => [term, lang, noColour, noColour === '1' ? 0 : colours] as const),
    ),
  );

  test.each(matrix)(
    'renders correctly with TERM=%s LANG=%s NO_COLOR=%s',
    async (term, lang, noColour, colours) => {
      const terminal = await shell({ TERM: term, LANG: lang, NO_COLOR: noColour });
      await running(terminal);
      terminal.type('a');
      const screen = await terminal.untilScreen(/key a/);
      const unicode = lang === 'C.UTF-8';
      expect(screen).toContain(`program 70x16 colours=${colours} utf8=${unicode}`);
      expect(screen).toContain(unicode ? '│é 世界 ✓' : '|? ? ?  ?');
      const drawn = terminal.output().slice(terminal.output().indexOf('\x1b[?2004h\x1b[?25l'));
      if (!unicode) expect(Array.from(drawn).every((character) => character < '\x7f')).toBe(true);
      const coloursUsed = [...drawn.replaceAll('\x1b', 'ESC').matchAll(/ESC\[([\d;]+)m/g)].flatMap(
        ([, codes = '']) =>
          codes
            .split(';')
            .map(Number)
            .filter((code) => code >= 30),
      );
      if (colours === 0) expect(coloursUsed).toEqual([]);
      if (colours === 8) expect(coloursUsed.every((code) => code < 48)).toBe(true);
      if (colours === 256) expect(coloursUsed).toContain(215);
      terminal.type('q');
      expect(await restored(terminal)).toBe(0);
    },
  );

  test.each(['dumb', ''])('rejects TERM=%j and suggests an alternative', async (term) => {
    const terminal = await shell();
    terminal.type(`TERM=${term} ${program}; echo status=$?\r`);
    const screen = await terminal.untilScreen(/status=2/);
    expect(screen.replaceAll('\n', '')).toMatch(/use ?commands ?such ?as ?'skep ?ps'/);
  });

  test('rejects output that is not a terminal', async () => {
    const terminal = await shell();
    terminal.type(`${program} | cat; echo status=\${PIPESTATUS[0]}\r`);
    await terminal.untilScreen(/status=2/);
    expect(await terminal.screen()).toContain('is not a terminal');
  });
});
