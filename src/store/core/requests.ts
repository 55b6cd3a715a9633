/**
 * Tracks the request that last changed each LRP, task, application or cell. It is derived from the event stored with
 * each change, so every server knows it and no other record needs a request ID.
 */
import type { ClusterEvent } from '../../model/event.ts';
import { requestTrailMs } from '../../model/event.ts';
import type { Millis } from '../../model/ids.ts';

type Kind = 'lrp' | 'task' | 'application' | 'cell';
type About = Pick<ClusterEvent, 'type' | 'subject' | 'cause'>;

export interface Requests {
  /** The ID of the request that last changed this resource. Undefined if none did recently. */
  of(kind: Kind, name: string, now: Millis): string | undefined;
  /** Returns the ID of the request that caused a brain or cell event. */
  behind(event: About, now: Millis): string | undefined;
}

/** Instance events are attributed to their LRP. */
function keyOf({ type, subject }: About): string {
  const kind = type.slice(0, type.indexOf('.'));
  return kind === 'instance' ? `lrp ${subject.split('/')[0]}` : `${kind} ${subject}`;
}

export class LastRequests implements Requests {
  readonly #events = new Map<string, ClusterEvent>();

  /** A change without a request ID, such as autoscaling, ends attribution to the previous request. */
  note(event: ClusterEvent): void {
    if (event.actor === undefined) return;
    const key = keyOf(event);
    if (event.at >= (this.#events.get(key)?.at ?? 0)) this.#events.set(key, event);
  }

  forget(event: ClusterEvent | undefined): void {
    if (event?.actor !== undefined && this.#events.get(keyOf(event)) === event)
      this.#events.delete(keyOf(event));
  }

  of(kind: Kind, name: string, now: Millis): string | undefined {
    return this.#recent(`${kind} ${name}`, now);
  }

  behind(event: About, now: Millis): string | undefined {
    const [code, cellId] = [event.cause?.code ?? '', event.cause?.['cellId']];
    if (code.includes('drain') && typeof cellId === 'string') return this.of('cell', cellId, now);
    const isWork = /^(lrp|instance|task)\./.test(event.type) && !code.includes('lost');
    return isWork ? this.#recent(keyOf(event), now) : undefined;
  }

  #recent(key: string, now: Millis): string | undefined {
    const event = this.#events.get(key);
    return event !== undefined && now - event.at < requestTrailMs ? event.requestId : undefined;
  }
}
