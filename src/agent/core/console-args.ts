/** The commands for a terminal in a container. */

/** Waits for at most two seconds until the terminal has a size, if the container has `stty`. */
const untilSized = [
  'n=0',
  // Without a size, busybox fails and others print "0 0".
  'sized() { case "$(stty size 2>/dev/null)" in "" | "0 0") return 1 ;; esac; }',
  'command -v stty >/dev/null 2>&1 && until [ "$n" -ge 100 ] || sized; do',
  'n=$((n+1)); sleep 0.02 2>/dev/null || sleep 1',
  'done',
].join('\n');

const loginShell = [
  'for shell in bash ash; do',
  'command -v "$shell" >/dev/null 2>&1 && exec "$shell" -l',
  'done',
  'exec sh -l',
].join('\n');

/** Starts the command through a shell, which waits until the terminal has a size. */
export const onceSized = (args: readonly string[]): readonly string[] => [
  'sh',
  '-c',
  `${untilSized}\nexec "$@"`,
  'sh',
  ...args,
];

/**
 * The commands to try in order, because a container may lack any given shell.
 * @param args the requested command, or empty for a login shell
 */
export function consoleTries(args: readonly string[]): readonly (readonly string[])[] {
  if (args.length > 0) return [args];
  return [
    ['sh', '-c', loginShell],
    ['bash', '-l'],
    ['ash', '-l'],
    ['busybox', 'sh', '-l'],
  ];
}
