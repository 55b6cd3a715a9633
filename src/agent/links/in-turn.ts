/** Tries servers in turn until one gives a final response. Also moves on to the next when a server is unresponsive. */

export interface Turn<R> {
  readonly ask: () => Promise<R>;
  /**
   * Resolves when the server has been unresponsive for too long, and must stop when the signal aborts. If undefined,
   * there is no time limit.
   */
  readonly silence: ((signal: AbortSignal) => Promise<void>) | undefined;
}

type Heard<R> = { readonly turn: Turn<R> } & (
  | { readonly answer: R }
  | { readonly error: unknown }
  | { readonly isSilent: true }
);

/**
 * Returns the first response, or throws the first final error. Otherwise throws the last error once all servers have
 * failed or are unresponsive, because a dead server must not block a retry. If none has failed, keeps waiting for the
 * unresponsive ones.
 */
export async function inTurn<R>(
  turns: readonly [Turn<R>, ...Turn<R>[]],
  isFinal: (error: unknown) => boolean,
): Promise<R> {
  const waiting = [...turns];
  const answers = new Map<Turn<R>, Promise<Heard<R>>>();
  const silences = new Map<Turn<R>, Promise<Heard<R>>>();
  const over = new AbortController();
  let failure: { readonly error: unknown } | undefined;
  try {
    for (;;) {
      // Every server tried so far has failed or is unresponsive.
      if (silences.size === 0) {
        const next = waiting.shift();
        if (next !== undefined) {
          answers.set(next, ended(next));
          silences.set(next, fallenSilent(next, over.signal));
        } else if (failure !== undefined) throw failure.error;
      }
      const first = await Promise.race([...answers.values(), ...silences.values()]);
      silences.delete(first.turn);
      if ('isSilent' in first) continue;
      if ('answer' in first) return first.answer;
      answers.delete(first.turn);
      failure = first;
      if (isFinal(first.error)) throw first.error;
    }
  } finally {
    over.abort();
  }
}

async function ended<R>(turn: Turn<R>): Promise<Heard<R>> {
  try {
    return { turn, answer: await turn.ask() };
  } catch (error) {
    return { turn, error };
  }
}

/** Resolves when the server has been silent for too long, or never if it has no time limit. */
async function fallenSilent<R>(turn: Turn<R>, over: AbortSignal): Promise<Heard<R>> {
  await (turn.silence?.(over) ?? new Promise<never>(() => undefined));
  return { turn, isSilent: true };
}
