/** Describes the users of a secret or file, for the CLI and the terminal UI. */

import type { SecretUserView, SecretView } from '../../api/secrets/secret-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { SecretId } from '../../model/secret-use.ts';

/** For example, `web` or `db (still on version 2)`. */
export function userText({ isSchedule, guid, state, versions, why }: SecretUserView): string {
  switch (state) {
    case 'current':
      return guid;
    case 'signal':
      return why === undefined ? guid : `${guid} (not signalled)`;
    case 'task':
      return `${isSchedule ? 'schedule' : 'task'} ${guid}`;
    case 'due':
    case 'queued':
      return `${guid} (update pending)`;
    case 'updating':
      return `${guid} (updating)`;
    case 'behind':
      return `${guid} (still on version ${versions[0]})`;
  }
}

/** Explains why an LRP is on an older version, and how to update it. */
export const outdatedUserLines = (
  { kind, name }: SecretId,
  { guid, versions, why }: SecretUserView,
): string[] => [
  `${guid} is still on version ${versions[0]}, because ${why}`,
  `To use the latest version: skep update ${guid} --${kind} ${name}`,
];

export const usersText = ({ users }: SecretView): string => users.map(userText).join(', ');

/** Explains each user that stays on an older version until an operator acts. */
export const outdatedLines = (secret: SecretView): string[] =>
  secret.users.flatMap((user) => (user.state === 'behind' ? outdatedUserLines(secret, user) : []));

export function usersOfVersion({ users, versions: [newest] }: SecretView, number: number): string[] {
  return users
    .filter(({ versions }) => (versions.length === 0 ? number === newest.number : versions.includes(number)))
    .map((user) => (user.state === 'signal' || user.state === 'task' ? userText(user) : user.guid));
}

/** `3 (same as 1)` means that version 3 reuses the value of version 1. */
export const versionText = ({ number, from }: SecretView['versions'][0]): string =>
  from === undefined ? `${number}` : `${number} (same as ${from})`;

const namedMax = 5;

/** Returns the error that prevents removal, or undefined if the secret or file is unused. */
export function secretInUseError({ kind, name, users }: SecretView): SkepError | undefined {
  const [first] = users;
  if (first === undefined) return undefined;
  const names = users.map((user) => (user.state === 'task' ? userText(user) : user.guid));
  return new SkepError('ResourceConflict', `${kind} ${name} is in use by ${someOf(names, namedMax)}`, {
    hint: first.isSchedule
      ? `change the schedule, or remove it: skep schedule rm ${first.guid}`
      : first.state === 'task'
        ? `wait for the task to finish: skep task wait ${first.guid}`
        : `remove it from the service and wait for the update to finish: skep update ${first.guid} --${kind}-rm ${name}`,
  });
}
