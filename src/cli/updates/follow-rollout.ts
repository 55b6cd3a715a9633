/** Follows one update or restart of an LRP. */

import type { LrpView } from '../../api/endpoints.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { watchRows } from '../../client/retry.ts';
import { pullProgressLine } from '../progress/change-reporter.ts';
import { type Change, follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';

interface Rollout extends Omit<Change, 'what'> {
  readonly kind: 'update' | 'restart';
  readonly guid: string;
  readonly id: string;
  isDone(now: RolloutView): boolean;
  news(last: RolloutView | undefined, now: RolloutView): readonly string[];
}

/** Warns and returns undefined if someone else removed the LRP or started another rollout. */
export async function followRollout(cli: Cli, rollout: Rollout): Promise<RolloutView | undefined> {
  const { kind, guid, id } = rollout;
  let last: LrpView | undefined;
  const end = await follow<LrpView | undefined>(cli, {
    ...rollout,
    what: `the ${kind}`,
    async *answers(retry) {
      for await (const rows of watchRows<LrpView>(retry, { kind: 'lrps', guid })) yield rows.get(guid);
    },
    // A lagging server may still show the previous rollout.
    isDone: (row) => (row?.rollout?.id === id ? rollout.isDone(row.rollout) : last !== undefined),
    news(row) {
      if (row?.rollout?.id !== id) return [];
      const lines = [...rollout.news(last?.rollout, row.rollout), ...pullProgressLine(last, row)];
      last = row;
      return lines;
    },
  });
  if (end?.rollout?.id === id) return end.rollout;
  const what =
    end === undefined || end.desired.removedAt !== undefined ? 'removed it' : `started another ${kind}`;
  cli.warn(`${guid}: someone else ${what} while this command was waiting. For details: skep events ${guid}`);
  return undefined;
}
