/** Whether an application survives the loss of any one host. */

import { z } from 'zod';
import { applicationSchema } from '../../model/application-record.ts';

export const failoverVerdictSchema = z.object({
  /**
   * `pending`: nothing is wrong, but a first sync or check has not finished. `unchecked`: nothing is known to be wrong,
   * but Skep checks other hosts only for applications that use failover.
   */
  state: z.enum(['protected', 'pending', 'unchecked', 'unprotected']),
  /** Whether failover is enabled for the application or any of its volumes. */
  isRequested: z.boolean(),
  summary: z.string(),
  /** The longest period of writes that a failover may lose. Absent if the application is unprotected. */
  maxLossMs: z.number().optional(),
  /** What prevents a failover, and how to fix it. */
  obstacles: z.array(z.object({ text: z.string(), hint: z.string() })),
  /** Limits of the protection, such as volumes that recover to different points in time. */
  notes: z.array(z.string()),
  /** How many restore points it has, their spacing, and what limits them. */
  restorePoints: z.array(z.string()).optional(),
  lastDrill: applicationSchema.shape.lastDrill,
});
export type FailoverVerdict = Readonly<z.infer<typeof failoverVerdictSchema>>;

export const obstacleLines = ({ obstacles }: FailoverVerdict): string[] =>
  obstacles.flatMap(({ text, hint }, at) => [
    `  - ${text}`,
    ...(hint === obstacles[at + 1]?.hint ? [] : [`    Try: ${hint}`]),
  ]);

/** The summary, followed by indented details. */
export function verdictLines(verdict: FailoverVerdict): string[] {
  const { summary, notes, restorePoints = [], lastDrill } = verdict;
  const day = lastDrill && new Date(lastDrill.at).toISOString().slice(0, 10);
  return [
    summary,
    ...obstacleLines(verdict),
    ...notes.map((note) => `  Note: ${note}`),
    ...restorePoints.map((line) => `  ${line}`),
    ...(lastDrill
      ? [`  The last drill ${lastDrill.hasPassed ? 'passed' : 'failed'} on ${day}: ${lastDrill.text}`]
      : []),
  ];
}
