/** Finds the target container of a stream. */
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Container } from '../core/container.ts';

/** Identifies a container by instance GUID or task attempt. A crashed container can also be found by index. */
export interface StreamTarget {
  readonly instanceGuid: string;
  readonly index?: { readonly guid: string; readonly index: number } | undefined;
  /** Defaults to the main container. */
  readonly sidecar?: string | undefined;
  /** Selects the container that owns the instance's network, which may be a sidecar. */
  readonly hasNetwork?: boolean | undefined;
}

export function target(
  options: { find(query: StreamTarget, previous: boolean): Container | undefined },
  request: Extract<StreamRequest, { kind: 'logs' | 'exec' | 'attach' | 'copyIn' | 'copyOut' | 'forward' }>,
): Container {
  const previous = request.kind === 'logs' && request.previous;
  const index = request.kind === 'logs' ? request.instance : undefined;
  const sidecar = 'sidecar' in request ? request.sidecar : undefined;
  const hasNetwork = request.kind === 'forward';
  const container = options.find(
    { instanceGuid: request.instanceGuid, index, sidecar, hasNetwork },
    previous,
  );
  if (container === undefined) {
    const what = previous
      ? 'no previous container of this instance is available on this host'
      : 'its container does not exist';
    throw new SkepError(previous ? 'ResourceNotFound' : 'NotRunning', what, {
      hint: previous
        ? 'it may have crashed on another host, or been removed to free disk space. To search the stored logs of all hosts, use --history instead'
        : 'see "skep why"',
    });
  }
  if (request.kind !== 'logs' && container.state !== 'running') {
    throw new SkepError('NotRunning', 'its container is not running', {
      hint: "run 'skep why' for details",
    });
  }
  return container;
}
