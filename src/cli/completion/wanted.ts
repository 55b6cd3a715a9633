/** Determines which kinds of names an argument or flag accepts. */

import { type NameKind, nameKinds } from '../../api/names.ts';
import { kindsOfVerb, takesAnyName } from '../core/by-kind.ts';
import { namePlaces } from '../core/short-names.ts';
import { type Command, type Option } from '../parsing/command.ts';
import { commandWords } from '../parsing/usage.ts';

/** `file` is a file stored in the cluster, and `path` is a local path. */
export type Wanted = NameKind | 'secret' | 'file' | 'ctx' | 'path';

/** Keyed by argument, flag or command name. */
const byName = new Map<string, Wanted>([
  ...([...nameKinds, 'secret', 'ctx'] as const).map((kind) => [kind, kind] as const),
  ...['cell', 'hosts', 'server', 'servers'].map((name) => [name, 'host'] as const),
  ...['like', 'in', 'same-cell-as', 'not-with'].map((name) => [name, 'lrp'] as const),
  ['application', 'app'],
  ['down', 'app'],
  ['apps', 'app'],
  ['context', 'ctx'],
]);

const some = (wanted: Wanted | undefined): Wanted[] => (wanted === undefined ? [] : [wanted]);

export function wantedByFlag(option: Option): Wanted[] {
  if (/<(file|path|dir|directory)>/.test(option.flags)) return ['path'];
  // The options listed here take an address, so they get no name completion.
  return ['server', 'route'].includes(option.name()) ? [] : some(byName.get(option.name()));
}

export function wantedByArgument(command: Command, at: number): readonly Wanted[] {
  const path = commandWords(command);
  const [noun = '', verb] = path.split(' ');
  const name = command.registeredArguments[at]?.name() ?? '';
  if (name === 'file' || name === 'files' || path === 'cp') return ['path'];
  if (name === '' || noun === 'registry') return [];
  if (path === 'why') return nameKinds;
  if (takesAnyName(path)) return kindsOfVerb(path);
  const { argument, also = [] } = namePlaces[path] ?? {};
  if (argument === at) return ['lrp', ...also.flatMap((other) => some(byName.get(other)))];
  const isNew = (verb === 'add' && noun !== 'server') || path === 'task run';
  if (isNew) return [];
  return name === 'name' ? some(noun === 'file' ? noun : byName.get(noun)) : some(byName.get(name));
}
