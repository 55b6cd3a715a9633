/** Interprets process exit statuses. */

/** Signals by number. `fault` describes the program error that triggers the signal. */
const signals: Readonly<Record<number, { readonly name: string; readonly fault?: string }>> = {
  1: { name: 'SIGHUP' },
  2: { name: 'SIGINT' },
  3: { name: 'SIGQUIT' },
  4: { name: 'SIGILL', fault: 'illegal instruction' },
  6: { name: 'SIGABRT', fault: 'aborted' },
  7: { name: 'SIGBUS', fault: 'bus error' },
  8: { name: 'SIGFPE', fault: 'arithmetic error' },
  9: { name: 'SIGKILL' },
  11: { name: 'SIGSEGV', fault: 'segmentation fault' },
  13: { name: 'SIGPIPE' },
  15: { name: 'SIGTERM' },
};

/** When a signal ended the process, engines report 128 plus the number of the signal, as shells do. */
const behind = (status: number) => signals[status - 128];

/** The status after SIGKILL, which the kernel also sends when a process uses too much memory. */
export const killedStatus = 137;

/** Returns the signal name for an exit status, such as `SIGSEGV` for 139. */
export const signalOf = (status: number): string | undefined => behind(status)?.name;

/** Describes an exit status, such as `Exited with status 17` or `Exited with status 139 (segmentation fault)`. */
export function exitText(status: number): string {
  const fault = behind(status)?.fault;
  return `Exited with status ${status}${fault === undefined ? '' : ` (${fault})`}`;
}
