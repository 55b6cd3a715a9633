/** Sends one round of a task's callback from a container with the task's network rules. */
import type { CallbackAnswer, CallbackRequest } from '../../api/cells/callback-shapes.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { desireTask, taskSpecSchema } from '../../model/task.ts';
import { callbackRules, isBusyStatus } from '../../model/task-callback.ts';
import type { CellContext } from '../cell-context.ts';
import { HttpError, StepError } from '../steps/core/step-error.ts';
import type { SendHttp } from '../steps/ports.ts';
import { requireRights } from './rights.ts';

/** Throws if this cell cannot make the request, so that another cell can try. */
export async function sendCallback(
  cell: CellContext,
  request: CallbackRequest,
  signal: AbortSignal,
): Promise<CallbackAnswer> {
  const task = desireTask(taskSpecSchema.parse({ ...request.task, image: 'none' }), cell.clock.now());
  requireRights(cell, task);
  const answer = await cell.steps.httpAs(task, signal, (send) =>
    sendRound(send, cell.clock, request, signal),
  );
  cell.log.info('task.callback', { task: task.guid, ...answer });
  return answer;
}

/** As in Diego, only a busy or unresponsive receiver is retried within the round. */
export async function sendRound(
  send: SendHttp,
  clock: Clock,
  { url, body: text }: Pick<CallbackRequest, 'url' | 'body'>,
  signal: AbortSignal,
): Promise<CallbackAnswer> {
  const { tries, tryMs, pauseMs } = callbackRules;
  const body = Buffer.from(text);
  const headers = { 'content-type': 'application/json', 'content-length': `${body.length}` };
  const late = () => new HttpError('silent', `the endpoint did not respond within ${tryMs / 1_000} s`);
  for (let left = tries - 1; ; left--) {
    try {
      // The response body is never read, so an endless one is harmless.
      const status = await withDeadline(clock, tryMs, signal, late, (inner) =>
        send(
          { url, method: 'POST', headers, body, silenceMs: 2 * tryMs, signal: inner },
          async (answer) => answer.status,
        ),
      );
      if (!isBusyStatus(status) || left === 0) return { kind: 'answered', status };
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      const isSilent = error instanceof HttpError && error.kind === 'silent';
      if (!isSilent || left === 0) return { kind: 'failed', reason: error.message };
    }
    await clock.sleep(pauseMs, signal);
  }
}
