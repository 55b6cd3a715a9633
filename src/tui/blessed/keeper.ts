/**
 * Restores the terminal when this process is killed and cannot do it itself (SIGKILL, out of memory). A small shell
 * process waits until a pipe closes that only we hold. A second Node process for this would cost 45 ms and 42 MB more
 * at each start (docs/internals/decisions.md).
 */
import { spawn, spawnSync } from 'node:child_process';

export interface Keeper {
  /** The UI has the terminal in raw mode, so restore it if this process dies. */
  holds(): void;
  /** The terminal is back in its original state. */
  released(): void;
}

/** Cancels any partial sequence, then resets all modes that `painter.enter` or a console may have enabled. */
const restore =
  '\\030\\033[m\\017\\033[?1000l\\033[?1002l\\033[?1003l\\033[?1006l\\033[?2004l\\033[?1l\\033>\\033[r\\033[?1049l\\033[?25h\\n';
const words = 'skep was killed; the terminal has been restored. Press Enter for a prompt.';

/**
 * $1 holds the original terminal settings. They are restored only if ours are still active, since a shell that has
 * regained its prompt sets its own.
 */
const script = `
exec 3<&1
held=
while read -r word; do
  case $word in held) held=$(stty -g <&3) ;; *) held= ;; esac
done
[ -n "$held" ] || exit 0
[ "$(stty -g <&3)" != "$held" ] || stty "$1" <&3
printf '${restore}${words}\\n'
`;

/** @param fd the terminal's file descriptor, before raw mode is enabled */
export function startKeeper(fd: number): Keeper {
  const found = spawnSync('stty', ['-g'], { stdio: [fd, 'pipe', 'ignore'], encoding: 'utf8' });
  // Without stty, skip the keeper. All other exit paths restore the terminal themselves.
  if (found.status !== 0) return keepsNothing;
  const child = spawn('/bin/sh', ['-c', script, 'skep-keeper', found.stdout.trim()], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', fd, 'ignore'],
  });
  const { stdin } = child;
  if (stdin === null) return keepsNothing;
  const tell = (word: string): void => void stdin.write(`${word}\n`);
  // The keeper may have been killed, which matters only if this process is killed too.
  child.on('error', () => undefined);
  stdin.on('error', () => undefined);
  child.unref();
  (stdin as unknown as { unref(): void }).unref();
  return { holds: () => tell('held'), released: () => tell('released') };
}

const keepsNothing: Keeper = { holds: () => undefined, released: () => undefined };
