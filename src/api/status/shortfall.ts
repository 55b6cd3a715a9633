/** Explains why an instance or task cannot be scheduled: what each cell lacks, and what would help. */
import { z } from 'zod';
import { formatMb } from '../../base/core/text.ts';
import { roughSpan } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { cellIdSchema } from '../../model/ids.ts';

export const shortfallSchema = z.object({
  /** `search/0`, or the name of a task. */
  name: z.string(),
  /** The requested resources. */
  memoryMb: z.number(),
  diskMb: z.number(),
  /** Closest matches first, and lost hosts last. */
  cells: z.array(
    z.object({
      cellId: cellIdSchema,
      /** Memory available to a container on this host, if known. */
      freeMemoryMb: z.number().optional(),
      /** Additional memory that the host would need. */
      missingMemoryMb: z.number().optional(),
      /** Any other reason why the host is ineligible. Empty if there is none. */
      also: z.string(),
      /** When the host went down. Omitted if it is online. */
      lostAt: z.number().optional(),
    }),
  ),
  /** Number of hosts not listed. */
  more: z.number().int(),
  /** Possible fixes, smallest first. Any one is sufficient. Later releases may add codes. */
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
  /** Leaves empty values blank. */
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

/** Each suggested change and its effect. */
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
