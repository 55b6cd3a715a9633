/**
 * Explains an instance's placement with the scores of its cell and the runners-up, as data, sentences and a table.
 * Escape the text before display.
 */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';

/** The components of a host's score if the instance were placed now. The lowest sum wins. */
const termsSchema = z.object({
  /** The host's utilization including the instance: the mean of memory, disk and container slots. */
  fill: z.number(),
  starting: z.number(),
  /** Penalty for other instances of the service on the host. */
  locality: z.number(),
  binPack: z.number(),
});

export const placementScoresSchema = z.object({
  /** A one-sentence summary of the placement. */
  summary: z.string(),
  /** Descriptions of the service's placement rules. */
  rules: z.array(z.string()),
  /** Total number of hosts. `candidates` is how many could run the instance. */
  cells: z.number().int(),
  candidates: z.number().int(),
  /** The instance's host and the best alternatives, best first. */
  ranking: z.array(
    z.object({
      cellId: cellIdSchema,
      zone: z.string(),
      isHere: z.boolean(),
      /** The service's recent crashes on this host, if they reach the threshold for avoiding it. */
      crashes: z.number().int().optional(),
      /** The value of the label that instances are spread by. */
      label: z.string().optional(),
      /**
       * How many other instances have this label value. `inZone`: how many are in the zone. Fewer wins, before any
       * score.
       */
      inLabel: z.number().int().optional(),
      inZone: z.number().int(),
      terms: termsSchema,
      score: z.number(),
    }),
  ),
});
export type PlacementScores = z.infer<typeof placementScoresSchema>;

export type ScoreRow = PlacementScores['ranking'][number];

interface ScoreColumn {
  readonly title: string;
  readonly align?: 'right' | undefined;
  cell(row: ScoreRow): string;
}

/** The summary, the placement rules, and how many cells could take it. */
export function scoreSentences({
  summary,
  rules,
  cells,
  candidates,
  ranking,
}: PlacementScores): readonly string[] {
  return [
    summary,
    ...(rules.length > 0 ? [`Requirements: ${rules.join(', ')}`] : []),
    `${candidates} of ${cells} ${cells === 1 ? 'host' : 'hosts'} eligible, ranked by ${orderText(ranking)}:`,
  ];
}

/** Describes the ranking criteria, in column order. */
function orderText(ranking: PlacementScores['ranking']): string {
  if (ranking.some(({ label }) => label !== undefined))
    return 'spread across label values, then across zones, then lowest placement score';
  if (ranking.some(({ inZone }) => inZone > 0)) return 'spread across zones, then lowest placement score';
  return 'lowest score';
}

const points = (value: number): string => value.toFixed(3);

/** The table columns, most important first. Columns without data are omitted. */
export function scoreColumns(ranking: readonly ScoreRow[]): readonly ScoreColumn[] {
  const term = (title: string, name: keyof ScoreRow['terms']): readonly ScoreColumn[] =>
    ranking.every(({ terms }) => terms[name] === 0)
      ? []
      : [{ title, align: 'right', cell: (row) => points(row.terms[name]).replace(/\.000$/, '') }];
  const labels: readonly ScoreColumn[] = [
    { title: 'LABEL', cell: (row) => (row.label === '' ? '(none)' : (row.label ?? '')) },
    { title: 'IN LABEL', align: 'right', cell: (row) => String(row.inLabel ?? 0) },
  ];
  const crashes: readonly ScoreColumn[] = [
    {
      title: 'CRASHES',
      align: 'right',
      cell: (row) => (row.crashes === undefined ? '' : String(row.crashes)),
    },
  ];
  return [
    { title: 'CELL', cell: (row) => (row.isHere ? `${row.cellId} (here)` : row.cellId) },
    { title: 'SCORE', align: 'right', cell: (row) => points(row.score) },
    ...(ranking.some(({ crashes: count }) => count !== undefined) ? crashes : []),
    ...(ranking.some(({ label }) => label !== undefined) ? labels : []),
    { title: 'ZONE', cell: (row) => row.zone },
    { title: 'IN ZONE', align: 'right', cell: (row) => String(row.inZone) },
    ...term('SAME LRP', 'locality'),
    ...term('STARTING', 'starting'),
    ...term('FILL', 'fill'),
    ...term('BIN PACK', 'binPack'),
  ];
}
