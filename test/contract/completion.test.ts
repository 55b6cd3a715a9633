/** Tests the installed completion scripts in real bash, zsh and fish terminals. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { cliFixture } from '../kit/cli/cli-fixture.ts';
import { copyProgram } from '../kit/program.ts';
import { openTerminal } from '../kit/tui/pty.ts';

const fixture = cliFixture();
let home: string;

beforeAll(() => {
  home = mkdtempSync(join(tmpdir(), 'skep-completion-'));
  copyProgram(home);
  // Stretch all timeouts, so a busy machine cannot trigger them.
  const patient = 'const set = setTimeout; globalThis.setTimeout = (run, ms) => set(run, ms * 100)';
  const launcher = `#!/bin/sh\nexec '${process.execPath}' --import 'data:text/javascript,${patient}' -- ${home}/skep.mjs "$@"\n`;
  writeFileSync(join(home, 'skep'), launcher, { mode: 0o755 });
  writeFileSync(join(home, 'stack.yml'), '');
}, 300_000);
afterAll(() => rmSync(home, { recursive: true, force: true }));

const lines = [
  ['skep resta', 'skep restart'],
  ['skep logs --timest', 'skep logs --timestamps'],
  ['skep scale shop_w', 'skep scale shop_web'],
  ['skep why host:c', 'skep why host:c-1'],
  ['skep ps --color=ne', 'skep ps --color=never'],
  ['skep up -f stack.y', 'skep up -f stack.yml'],
];

test.each([
  ['bash', '--norc', '. share/bash-completion/completions/skep'],
  ['zsh', '-f', 'bindkey -e; fpath+=~/share/zsh/site-functions; autoload compinit; compinit -u -D'],
  [
    'fish',
    '--no-config',
    'set fish_autosuggestion_enabled 0; set fish_complete_path ~/share/fish/vendor_completions.d',
  ],
])(
  '%s completes a command, a flag, a service and a file',
  async (shell, flag, setUp) => {
    await fixture.seed({ cells: ['c-1'] });
    await fixture.seedLrp('shop_web', 1);
    const env = {
      HOME: home,
      PATH: `${home}:${process.env['PATH']}`,
      SKEP_SERVER: fixture.api.socketPath,
      TERM: 'xterm',
    };
    const terminal = openTerminal([shell, flag], { columns: 200, rows: 24, env });
    onTestFinished(() => terminal.close());
    terminal.type(`cd; ${setUp}; echo is''ready\r`);
    await terminal.untilScreen(/isready\n\S/);
    for (const [at, [typed, whole]] of lines.entries()) {
      terminal.type(`\u0015${typed}\tend${at}`);
      expect(await terminal.untilScreen(new RegExp(`end${at}`))).toContain(`${whole} end${at}`);
    }
  },
  300_000,
);
