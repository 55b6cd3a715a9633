/** Serves a view as a single response, for scripts and other clients outside the terminal UI. */

import { validate } from '../../api/validation.ts';
import { viewQuerySchema } from '../../api/views/view-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { Bell, type CheckedQuery, type RowsMessage, windowOf } from './window.ts';

/** Ample time to sort even 250,000 rows, which takes seconds. */
const deadlineMs = 30_000;
const lookEveryMs = 1_000;

const view: Handler<'view'> = (context, { query: { q } }, call) =>
  rowsOf(context, validate(viewQuerySchema, parse(q), 'q'), call);

/** The rows of a query, once they are sorted. */
export async function rowsOf(context: ApiContext, query: CheckedQuery, call: Call): Promise<RowsMessage> {
  const { views, clock, replica } = context;
  await currentState(context, call.signal);
  const leave = views.enter();
  try {
    const bell = new Bell();
    const lease = views.acquire(query, () => bell.ring());
    try {
      const late = (): SkepError =>
        new SkepError('Timeout', `sorting timed out after ${deadlineMs / 1_000} s`, {
          hint: 'limit the query to fewer resources, or remove the sort order',
        });
      await withDeadline(clock, deadlineMs, call.signal, late, async (signal) => {
        while (!signal.aborted && lease.population.progress(lease.order) !== undefined) {
          await bell.wait(clock, lookEveryMs);
        }
      });
      return windowOf(lease, query, 0, replica);
    } finally {
      lease.release();
    }
  } finally {
    leave();
  }
}

function parse(q: string): unknown {
  try {
    return JSON.parse(q) as unknown;
  } catch (error) {
    throw new SkepError('InvalidRequest', `the q parameter is not valid JSON: ${messageOf(error)}`, {
      field: 'q',
      hint: 'for example: q={"kind":"lrps","window":{"start":0,"count":100}}, percent-encoded',
      cause: error,
    });
  }
}

export const viewHandlers = { view };
