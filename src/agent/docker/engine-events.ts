/**
 * Follows the engine's events about the containers of one cell. The caller reconnects, and lists all containers each
 * time.
 */

import { closeOnAbort } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ContainerIdentity, RuntimeEvent } from '../runtime.ts';
import { identityOf, ownerFilter } from './container-view.ts';
import { engineHint } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { addressText } from './engine.ts';
import { jsonLines } from './frames.ts';

/** Maps Docker's and Podman's event names. */
const kinds: Readonly<Record<string, RuntimeEvent['kind']>> = {
  start: 'started',
  die: 'died',
  died: 'died',
  oom: 'oom',
  pause: 'paused',
  unpause: 'resumed',
  destroy: 'gone',
  remove: 'gone',
};

interface EngineEvent {
  readonly Action?: string;
  readonly status?: string;
  readonly Actor?: { readonly ID?: string; readonly Attributes?: Record<string, string> };
}

/**
 * Calls `onEvent` until the signal aborts. Includes events from just before the connection, so listing containers after
 * this call leaves no gap.
 * @throws Unavailable when the engine closes the connection
 */
export async function followEvents(
  engine: Engine,
  owner: { readonly clusterId: string; readonly cellId: string; readonly signal: AbortSignal },
  onEvent: (event: RuntimeEvent) => void,
): Promise<void> {
  const { signal } = owner;
  const what = 'stream events from the container engine';
  const since = (engine.clock.now() / 1_000).toFixed(3);
  const filters = JSON.stringify({
    type: ['container'],
    event: Object.keys(kinds),
    label: ownerFilter(owner),
  });
  const stream = await engine.openStream({ what, signal }, '/events', { since, filters });
  const close = closeOnAbort(signal, () => stream.destroy());
  try {
    for await (const line of jsonLines(stream)) {
      const event = eventFrom(line as EngineEvent);
      if (event !== undefined && isOf(event.identity, owner) && !signal.aborted) onEvent(event);
    }
  } catch (error) {
    if (!signal.aborted) throw engine.translate(error, what);
  } finally {
    close();
  }
  if (signal.aborted) return;
  throw new SkepError('Unavailable', `cannot ${what}: it closed the connection`, {
    hint: engineHint(
      'check that the container engine is running: systemctl status docker',
      addressText(engine.address),
    ),
  });
}

/** Docker filters for events with all the labels, but Podman 4.3 for events with any of them. */
function isOf(
  { clusterId, cellId }: ContainerIdentity,
  owner: { clusterId: string; cellId: string },
): boolean {
  return clusterId === owner.clusterId && cellId === owner.cellId;
}

function eventFrom(event: EngineEvent): RuntimeEvent | undefined {
  const kind = kinds[event.Action ?? event.status ?? ''];
  const identity = identityOf(event.Actor?.Attributes ?? {});
  const id = event.Actor?.ID;
  return kind && identity && id ? { kind, id, identity } : undefined;
}
