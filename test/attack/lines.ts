/**
 * One keep-alive connection per fuzzer caller, used by fuzz.ts. A request that races with the server's idle timeout is
 * retried on a new connection. Any other close is left for the fuzzer to report.
 */
import type { RawAnswer, RawHttp } from '../kit/raw-http.ts';
import type { SpoiledRequest } from './requests.ts';

export class Lines {
  readonly #open = new Map<string, RawHttp>();

  /**
   * Returns the response, or undefined if the connection closed without one.
   * @param open opens a new connection for this caller
   */
  async ask(
    caller: string,
    open: () => Promise<RawHttp>,
    request: SpoiledRequest,
  ): Promise<RawAnswer | undefined> {
    const kept = this.#open.get(caller);
    if (kept?.isOpen) {
      const answer = await this.#askOn(kept, caller, request);
      if (answer !== undefined || !kept.endedUnused) return answer;
    }
    return await this.#askOn(await open(), caller, request);
  }

  close(): void {
    for (const line of this.#open.values()) line.close();
    this.#open.clear();
  }

  /** Keeps the connection for the next request, unless this one ended it or may have left half a request in it. */
  async #askOn(line: RawHttp, caller: string, request: SpoiledRequest): Promise<RawAnswer | undefined> {
    this.#open.set(caller, line);
    const answer = await line.ask(request.bytes, request.method !== 'HEAD');
    const isOver = answer === undefined || answer.status === 101 || request.breaksFraming;
    if (isOver || answer.headers.get('connection') === 'close') {
      line.close();
      this.#open.delete(caller);
    }
    return answer;
  }
}
