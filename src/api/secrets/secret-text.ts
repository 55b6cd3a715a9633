/** Who uses a secret or file, in words. The CLI and the terminal UI show the same. */

import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { SecretId } from '../../model/secret-use.ts';
import type { SecretUserView, SecretView } from './secret-routes.ts';

/** `web`, `db (keeps version 2)`. */
export function userText({ isSchedule, guid, state, versions, why }: SecretUserView): string {
  switch (state) {
    case 'current':
      return guid;
    case 'signal':
      return why === undefined ? guid : `${guid} (got no signal)`;
    case 'task':
      return `${isSchedule ? 'schedule' : 'task'} ${guid}`;
    case 'due':
    case 'queued':
      return `${guid} (waits for its update)`;
    case 'updating':
      return `${guid} (updating)`;
    case 'behind':
      return `${guid} (keeps version ${versions[0]})`;
  }
}

/** Why an LRP is behind, and what helps. */
export const behindLines = ({ kind, name }: SecretId, { guid, versions, why }: SecretUserView): string[] => [
  `${guid} keeps version ${versions[0]}, because ${why}`,
  `To give it the newest: skep update ${guid} --${kind} ${name}`,
];

export function usersOfVersion({ users, versions: [newest] }: SecretView, number: number): string[] {
  return users
    .filter(({ versions }) => (versions.length === 0 ? number === newest.number : versions.includes(number)))
    .map((user) => (user.state === 'signal' || user.state === 'task' ? userText(user) : user.guid));
}

/** `3 (as 1)`: version 3 has the value of version 1. */
export const versionText = ({ number, from }: SecretView['versions'][0]): string =>
  from === undefined ? `${number}` : `${number} (as ${from})`;

const namedMax = 5;

/** Why it cannot be removed. Undefined: it can. */
export function inUse({ kind, name, users }: SecretView): SkepError | undefined {
  const [first] = users;
  if (first === undefined) return undefined;
  const names = users.map((user) => (user.state === 'task' ? userText(user) : user.guid));
  return new SkepError('ResourceConflict', `${kind} ${name} is in use by ${someOf(names, namedMax)}`, {
    hint: first.isSchedule
      ? `change the schedule, or remove it: skep schedule rm ${first.guid}`
      : first.state === 'task'
        ? `wait until the task has ended: skep task wait ${first.guid}`
        : `take it away, and wait until that update has ended: skep update ${first.guid} --${kind}-rm ${name}`,
  });
}
