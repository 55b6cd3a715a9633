/** Recognises a task that would run a second copy of its service's process, or a database server. */

import type { LikeChange, UnnamedTask } from '../../model/task-like.ts';

type Words = readonly string[];

const databaseImage = /(^|\/)(postgres|postgis|timescaledb|mysql|mariadb|mongo|redis|valkey)[^/]*$/;
const databaseServer =
  /(^|\/)(postgres|postmaster|(mysqld|mariadbd)([_-]safe)?|mongod|(redis|valkey)-server)$/;
const wrapper = /entrypoint\.sh$|(^|\/)(tini|dumb-init|env|exec|busybox)$|^--$|^\w+=/;
const wrapperWithUser = /(^|\/)(gosu|su-exec)$/;

function withoutWrappers(words: Words): Words {
  let at = 0;
  for (;;) {
    if (wrapperWithUser.test(words[at] ?? '')) at += 2;
    else if (wrapper.test(words[at] ?? '')) at += 1;
    else return words.slice(at);
  }
}

/** The script of `sh -c SCRIPT`. */
function scriptOf(words: Words): string | undefined {
  const [program = '', flags = '', script] = withoutWrappers(words);
  return /(^|\/)(ba|da|a)?sh$/.test(program) && /^-[a-z]+$/.test(flags) && flags.includes('c')
    ? script
    : undefined;
}

const onlyPrintsInfo = (words: Words): boolean => words.includes('--version') || words.includes('--help');

function startsDatabase(words: Words): boolean {
  const commands = scriptOf(words)
    ?.replace(/"[^"]*"|'[^']*'|\\\n/g, ' ')
    .split(/[;&|\n]/)
    .map((command) => command.trim().split(/\s+/)) ?? [words];
  return commands.some((one) => !onlyPrintsInfo(one) && databaseServer.test(withoutWrappers(one)[0] ?? ''));
}

/** Whether the command that the user typed is the service's own, or starts a database server. */
export function commandStartsServer(own: UnnamedTask, { entrypoint, action }: LikeChange): boolean {
  const words = [...(entrypoint ?? []), ...(action?.args ?? [])];
  if (onlyPrintsInfo(words)) return false;

  const { args } = own.action;
  if (args.length > 0 && args.every((word, place) => word === words[place])) return true;

  // The entrypoints of these images pass flags on to their server.
  const [program = ''] = withoutWrappers(words);
  return startsDatabase(words) || (program.startsWith('-') && databaseImage.test(own.image));
}

/** Whether the inherited entrypoint starts a database server, or is a script that ignores the task's command. */
export function entrypointStartsServer(own: UnnamedTask, { entrypoint, action }: LikeChange): boolean {
  if (entrypoint !== undefined || !own.entrypoint?.length) return false;

  const script = scriptOf(own.entrypoint);
  if (script !== undefined && !/\$\{?[@*\d]/.test(script)) return true;
  return startsDatabase(own.entrypoint) && startsDatabase([...own.entrypoint, ...(action?.args ?? [])]);
}
