/** Sends `cellQuestions` queries to cells, each over its own stream. The response is a single frame. */
import type { z } from 'zod';
import {
  cellQuestions,
  type Question,
  type QuestionAnswer,
  type QuestionName,
  type QuestionParams,
} from '../api/cells/cell-questions.ts';
import { controlSchema, unpackFrame } from '../api/cells/stream-frames.ts';
import { closeOnAbort, withDeadline } from '../base/clock.ts';
import { isErrorCode, messageOf, SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';
import type { CellId } from '../model/ids.ts';
import { parseReasons } from '../model/quoted-options.ts';
import type { ApiContext, Dispatcher } from './context.ts';

/** Leaves enough time to respond to the user within 2 s. */
const answerDeadlineMs = 1_500;
/** Limits concurrent requests, since each one opens a connection to this server. */
const questionsAtOnce = 64;

export interface Asking extends Pick<ApiContext, 'clock'> {
  readonly dispatcher: Pick<Dispatcher, 'openStream'>;
}

/** Throws the cell's error, `Timeout`, or the signal's abort reason. */
export async function askCell<N extends QuestionName>(
  { dispatcher, clock }: Asking,
  cellId: CellId,
  name: N,
  params: QuestionParams<N>,
  signal: AbortSignal,
  deadlineMs: number = answerDeadlineMs,
): Promise<QuestionAnswer<N>> {
  // The compiler cannot correlate the name with its table entry.
  const { request, answer } = cellQuestions[name] as Question<unknown>;
  const late = (): SkepError =>
    new SkepError('Timeout', `the host did not respond within ${deadlineMs / 1_000} s`);
  return await withDeadline(clock, deadlineMs, signal, late, async (within) => {
    const socket = await dispatcher.openStream(cellId, request(params), { signal: within });
    const close = closeOnAbort(within, () => socket.close(1000, 'request cancelled'));
    try {
      return (await answerOn(socket, answer)) as QuestionAnswer<N>;
    } finally {
      close();
    }
  });
}

/** Both lists are in request order. */
interface Replies<Asked, Answer> {
  /** `at` is when the response arrived. */
  readonly answers: (Asked & { readonly answer: Answer; readonly at: number })[];
  /** Cells that returned an error, timed out, or sent a response that this release cannot parse. */
  readonly silent: (Asked & { readonly why: string })[];
}

/** Queries many cells with bounded concurrency and one shared deadline. Throws only if the signal aborts. */
export async function askCells<
  N extends QuestionName,
  Asked extends { readonly cellId: CellId; readonly params: QuestionParams<N> },
>(
  asking: Asking,
  name: N,
  questions: readonly Asked[],
  signal: AbortSignal,
  deadlineMs: number = answerDeadlineMs,
): Promise<Replies<Asked, QuestionAnswer<N>>> {
  const endsAt = asking.clock.monotonic() + deadlineMs;
  const answers: Replies<Asked, QuestionAnswer<N>>['answers'] = [];
  const silent: Replies<Asked, QuestionAnswer<N>>['silent'] = [];
  const waiting = questions.entries();
  const askInTurn = async (): Promise<void> => {
    let leftMs = deadlineMs;
    for (const [place, asked] of waiting) {
      try {
        if (leftMs <= 0)
          throw new SkepError('Timeout', 'the host was skipped because the request timed out on other hosts');
        const answer = await askCell(asking, asked.cellId, name, asked.params, signal, leftMs);
        answers[place] = { ...asked, answer, at: asking.clock.now() };
      } catch (error) {
        silent[place] = { ...asked, why: messageOf(error) };
      }
      leftMs = Math.floor(endsAt - asking.clock.monotonic());
    }
  };
  await Promise.all(questions.slice(0, questionsAtOnce).map(askInTurn));
  signal.throwIfAborted();
  // Both arrays are sparse, since each cell appears in only one of them.
  return { answers: answers.filter(Boolean), silent: silent.filter(Boolean) };
}

/** Builds the same request for each cell. */
export const toEach = <Params>(
  cells: Iterable<CellId>,
  params: Params,
): { cellId: CellId; params: Params }[] => Array.from(cells, (cellId) => ({ cellId, params }));

export async function answerOn<T>(socket: Socket, answer: z.ZodType<T>): Promise<T> {
  for await (const first of answersOn(socket, answer)) return first;
  throw new SkepError('Unavailable', 'the host sent no response');
}

/** Yields each data frame, and throws if the host reports an error. */
export async function* answersOn<T>(socket: Socket, answer: z.ZodType<T>): AsyncGenerator<T> {
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame === undefined) continue;
    if (frame.channel === 'stdout') yield readAs(answer, frame.payload);
    if (frame.channel !== 'control') continue;
    const control = readAs(controlSchema, frame.payload);
    if (control.kind === 'error') {
      throw new SkepError(isErrorCode(control.code) ? control.code : 'Unavailable', control.message);
    }
  }
}

function readAs<T>(schema: z.ZodType<T>, payload: Uint8Array): T {
  const parsed = schema.safeParse(parsedJson(payload));
  if (parsed.success) return parsed.data;
  throw new SkepError('Unavailable', "this Skep version cannot parse the host's response");
}

/** Returns undefined for invalid JSON, which the schema then rejects. */
function parsedJson(payload: Uint8Array): unknown {
  try {
    return parseReasons(new TextDecoder().decode(payload));
  } catch {
    return undefined;
  }
}
