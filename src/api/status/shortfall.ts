/** Why no cell takes an instance or a task: each cell and what it lacks, and what would help. As data and in words. */
import { z } from 'zod';
import { formatMb } from '../../base/core/text.ts';
import { roughSpan } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { cellIdSchema } from '../../model/ids.ts';

export const shortfallSchema = z.object({
  /** `search/0`, or the name of a task. */
  name: z.string(),
  /** What it asks for. */
  memoryMb: z.number(),
  diskMb: z.number(),
  /** The nearest cells first, and lost ones last. */
  cells: z.array(
    z.object({
      cellId: cellIdSchema,
      /** What a container could have there. Absent: nobody knows. */
      freeMemoryMb: z.number().optional(),
      /** How much of that is missing. */
      missingMemoryMb: z.number().optional(),
      /** What else keeps it off. '' when nothing does. */
      also: z.string(),
      /** When the cell was lost. Absent: it is there. */
      lostAt: z.number().optional(),
    }),
  ),
  /** How many cells are not listed. */
  more: z.number().int(),
  /** Changes that help, the smallest first. Each of them is enough. There may be more codes in later releases. */
  helps: z.array(
    z.object({
      code: z.string(),
      cellId: cellIdSchema.optional(),
      memoryMb: z.number().optional(),
      text: z.string().optional(),
    }),
  ),
});
export type Shortfall = z.infer<typeof shortfallSchema>;
type Cell = Shortfall['cells'][number];

interface ShortfallColumn {
  readonly title: string;
  readonly align?: 'right' | undefined;
  /** What is empty stays so. */
  readonly isBlank: true;
  cell(row: Cell): string;
}

const amount = (mb: number | undefined, none = ''): string =>
  mb === undefined ? '-' : mb === 0 ? none : formatMb(mb);

export const shortfallColumns = (now: Millis): readonly ShortfallColumn[] => [
  { title: 'CELL', isBlank: true, cell: ({ cellId }) => cellId },
  { title: 'FREE', align: 'right', isBlank: true, cell: ({ freeMemoryMb }) => amount(freeMemoryMb, '0M') },
  { title: 'LACKS', align: 'right', isBlank: true, cell: ({ missingMemoryMb }) => amount(missingMemoryMb) },
  {
    title: '',
    isBlank: true,
    cell({ also, lostAt }) {
      const lost = lostAt === undefined ? '' : `down for ${roughSpan(now - lostAt)}`;
      return [lost, also].filter((text) => text !== '').join('; ');
    },
  },
];

/** What to change, and what comes of it. */
export function helpLines({
  name,
  helps,
}: Shortfall): readonly (readonly [change: string, effect: string])[] {
  const isTask = !name.includes('/');
  const guid = name.replace(/\/\d+$/, '');
  return helps.flatMap(({ code, cellId = '', memoryMb = 0, text = '' }): (readonly [string, string])[] => {
    switch (code) {
      case 'back':
        return [[`bring ${cellId} back`, `${name} runs there again`]];
      case 'command':
        return [[text, `${name} starts on ${cellId}`]];
      case 'ask': {
        const again = isTask ? 'skep task run' : `skep update ${guid}`;
        return [
          [`request ${formatMb(memoryMb)}`, `it starts on ${cellId}: ${again} -m ${Math.floor(memoryMb)}`],
        ];
      }
      case 'change':
        return [[text, `${name} can start there`]];
      case 'join':
        return [['add a larger host', `it needs ${formatMb(memoryMb)} free`]];
      default:
        return [];
    }
  });
}
