/** Stores the responses from which a list builds its rows locally. */

import { problemText } from '../actions/subject.ts';
import { type Facts, factsWith } from '../facts.ts';
import type { CallEffect, Data, PageContext, PageEvent, Want } from '../page.ts';
import { asciiGlyphs } from '../screen/theme.ts';
import type { Content, RowsContext, Source } from './list-spec.ts';

export interface Answers {
  readonly facts: Facts;
  readonly moreId?: string | undefined;
  readonly more?: RowsContext['more'];
}

interface Asking {
  readonly answers: Answers;
  readonly filter: string;
  readonly turned: ReadonlySet<string>;
}

export function sourceWants(source: Source<unknown>, { answers, filter, turned }: Asking): readonly Want[] {
  return [source.want ?? [], source.others?.(answers.facts, turned) ?? []]
    .flat()
    .map((want) =>
      want.kind === 'view' && want.id === source.filtered
        ? { ...want, query: { ...want.query, filter } }
        : want,
    );
}

export const askingAgain = 'retrying';

export function answersAfter(source: Source<unknown>, before: Answers, event: PageEvent): Answers {
  const { facts } = before;
  switch (event.kind) {
    case 'data':
      return { ...before, facts: withData(source, facts, event.want, event.data) };
    case 'answer':
    case 'failed':
      if (event.id === before.moreId) return { ...before, more: event };
      return event.kind === 'answer' && event.id === source.want?.id
        ? { ...before, facts: factsWith(facts, event.id, event) }
        : before;
    case 'resumed': {
      const problems = Object.fromEntries(Object.keys(facts.answers).map((id) => [id, askingAgain]));
      return { ...before, facts: { ...facts, problems } };
    }
    default:
      return before;
  }
}

function withData({ want }: Source<unknown>, facts: Facts, id: string, data: Data): Facts {
  if (data.kind !== 'broken' || data.error.code !== 'ResourceNotFound') return factsWith(facts, id, data);
  const { [id]: _, ...answers } = facts.answers;
  // A secondary resource that is not found is simply absent.
  const problem = id === want?.id ? problemText(data.error) : '';
  return { answers, problems: { ...facts.problems, [id]: problem } };
}

/** Returns undefined until `want` has a response. */
export function contentOf(
  source: Source<unknown>,
  { facts, more }: Answers,
  context: PageContext,
  glyphs = asciiGlyphs,
): Content | undefined {
  const answer = source.want && facts.answers[source.want.id];
  if (source.want && answer === undefined) return undefined;
  // Compute ages using the cluster's clock.
  return source.content(answer, {
    ...context,
    now: context.now + (context.skewMs ?? 0),
    glyphs,
    facts,
    more,
  });
}

/** The call that is due after this event, if any. */
export function dueCall(
  source: Source<unknown>,
  { facts, moreId }: Answers,
  event: PageEvent,
): CallEffect | undefined {
  const { want, isSlow } = source;
  const answer = want && facts.answers[want.id];
  if (answer === undefined) return undefined;
  if (isSlow && event.kind === 'shown' && want?.kind === 'poll')
    return { do: 'call', id: want.id, route: want.route, input: want.input, changes: false };
  const more = source.more?.(answer);
  return more?.id === moreId ? undefined : more;
}
