/** Who uses a secret or file, in words. The CLI and the terminal UI show the same. */
import type { SecretId } from '../../model/secret-use.ts';
import type { SecretUserView, SecretView } from './secret-routes.ts';

/** `web`, `db (keeps version 2)`. */
export function userText({ guid, state, versions }: SecretUserView): string {
  switch (state) {
    case 'current':
    case 'signal':
      return guid;
    case 'task':
      return `task ${guid}`;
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
    .map(({ guid }) => guid);
}
