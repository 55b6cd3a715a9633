/** Selects context lines around a match, like grep's `-A` and `-B`. */
import type { FoundLine, LogSearch } from './log-search.ts';

export type Around = Pick<LogSearch, 'before' | 'after'>;

export const wantsContext = ({ before = 0, after = 0 }: Around): boolean => before + after > 0;

/** Takes each line of a log in order, and returns the lines to output now. */
export type TakeLine<T> = (line: T, isMatch: boolean) => (T & Pick<FoundLine, 'isContext' | 'beginsGroup'>)[];

export function contextTaker<T extends object>({ before = 0, after = 0 }: Around): TakeLine<T> {
  const waiting: T[] = [];
  let owed = 0;
  let hasSkipped = true;
  const asContext = (line: T) => ({ ...line, isContext: true });
  return (line, isMatch) => {
    if (isMatch) {
      const group = [...waiting.splice(0).map(asContext), line];
      const isNew = hasSkipped && wantsContext({ before, after });
      [owed, hasSkipped] = [after, false];
      return group.map((one, at) => (isNew && at === 0 ? { ...one, beginsGroup: true } : one));
    }
    if (owed-- > 0) return [asContext(line)];
    if (waiting.push(line) > before) {
      waiting.shift();
      hasSkipped = true;
    }
    return [];
  };
}
