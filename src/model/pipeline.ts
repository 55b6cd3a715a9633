/** A shell reports only the status of a pipeline's last command, so `pg_dump | gzip` hides a failed dump. */

const unquoted = (command: string): string => command.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"/gs, '_');
const pipe = /(?<![|>])\|(?!\|)/;

export const hasPipeline = (command: string): boolean => pipe.test(unquoted(command));

/** The last line of the output if no shell in the container has `pipefail`. */
export const noPipefailMark = 'skep: this shell does not support pipefail';

const withPipefail = `if (set -o pipefail) 2>/dev/null; then set -o pipefail; eval "$1"
elif command -v bash >/dev/null; then exec bash --posix -o pipefail -c "$1"
else (eval "$1") && echo '${noPipefailMark}'; fi`;

/** Returns the `sh` arguments that run a command, with `pipefail` if it contains a pipeline. */
export const strictShellArgs = (command: string): string[] =>
  hasPipeline(command) ? ['-c', withPipefail, 'sh', command] : ['-c', command];

/** Whether a failure could go unnoticed even with `pipefail`: before another command, or in a nested shell. */
export function hidesFailures(command: string): boolean {
  const isSequence =
    /[;\n]\s*(?!(?:then|else|fi|do|done|exit)\b)[^\s})]/.test(
      unquoted(command).replace(/^\s*set [^;&|\n]*[;\n]/, ''),
    ) && !/\bset -\w*e/.test(command);
  const nested = /\b(?:sh|bash|su)\b[^|]* -\w*c +(['"])(.*?)\1/s.exec(command)?.[2] ?? '';
  return isSequence || (hasPipeline(nested) && !command.includes('pipefail'));
}
