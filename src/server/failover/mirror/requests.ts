/** Grants or refuses the requests of a mirrored volume's primary. The response always comes from a quorum. */

import type { CellRequestParams, CellRequestResult } from '../../../api/cells/cell-protocol.ts';
import type { MirrorRequest } from '../../../api/mirror/protocol.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { type Mirror, pairedFollower } from '../../../model/volume-mirror.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { mirrorAfterRequest } from '../../../rules/mirror.ts';
import { type CellContext, eventPuts } from '../../cell-report.ts';
import { settleVolume } from '../../volumes/cell-requests.ts';
import { discardGivenUp } from '../../volumes/change.ts';
import { laterStateProblem } from '../../volumes/later-state.ts';
import { exclusionText } from './exclusions.ts';

export async function changeMirror(
  context: CellContext,
  { request, ...asked }: CellRequestParams<'changeMirror'>,
): Promise<CellRequestResult<'changeMirror'>> {
  const { cellId, clock, replica } = context;
  const name = volumeText(asked);
  let pairedWith: string | undefined;

  await settleVolume(context, asked, false, (volume) => {
    const isActive = volume?.home === cellId && volume.epoch === asked.epoch && volume.data === asked.data;
    if (!isActive || laterStateProblem(replica.state, volume) !== undefined)
      throw new SkepError('ResourceConflict', `${cellId} no longer has the active copy of volume ${name}`);

    pairedWith = undefined;
    if (volume.mirror === undefined) return { next: volume };

    const mirror = mirrorAfterRequest(volume.mirror, request, clock.now());
    if (mirror === undefined)
      throw new SkepError(
        'ResourceConflict',
        `the mirror of volume ${name} has changed. See: skep volume show ${name}`,
      );
    pairedWith = mirror.pairedWith;

    const next = { ...volume, mirror };
    const message = eventText(volume.mirror, mirror, request);
    const events = message ? eventPuts(context, { type: 'volume.changed', subject: name, message }) : [];
    return { next, puts: [...discardGivenUp(volume, next, clock.now()), ...events] };
  });
  return { pairedWith };
}

function eventText(before: Mirror, after: Mirror, request: MirrorRequest): string | undefined {
  const { kind } = request;
  if (kind === 'reset' && request.excluded !== undefined) {
    const { follower, history } = request.excluded;
    const listed = before.followers.find(({ id }) => id === follower);
    return listed && exclusionText(listed, history);
  }

  if (before.pairedWith === after.pairedWith) return undefined;
  if (kind === 'pair') return `the mirror on ${pairedFollower(after)?.cellId} is in sync`;
  if (kind === 'reset')
    return 'the mirror will be rebuilt, because something other than PostgreSQL had write access to the volume';
  return `commits no longer wait for the mirror on ${pairedFollower(before)?.cellId}`;
}
