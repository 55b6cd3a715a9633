/** Guards access to a host's Docker Compose projects, whose containers and data do not belong to Skep. */

import { mayEnterHost } from '../../api/access.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { clipReason } from '../../model/workload.ts';
import { type ApiContext, type Call, currentState } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { putEvent, write } from '../write.ts';

/**
 * Checks the caller's roles, and records the request in the audit log before the host acts on it.
 * @param request completes the phrase "requested …"
 */
export async function admitProjectAccess(
  context: ApiContext,
  call: Call,
  { id: cellId, project }: { readonly id: CellId; readonly project: string },
  request: string,
): Promise<void> {
  const { caller, signal } = call;
  if (caller !== undefined && !mayEnterHost(caller))
    throw new SkepError(
      'Unauthorized',
      `${caller.name} is not allowed to access containers that Skep does not manage`,
      {
        hint: "required roles: admin and console; an admin can grant them with 'skep user add NAME --role admin --console'",
      },
    );

  const state = await currentState(context, signal);
  if (!state.cells.has(cellId)) throw noSuchCell(state, cellId);

  const message = clipReason(`Compose project on ${cellId}: requested ${request}`);
  const event = putEvent(context, call, { type: 'compose.accessed', subject: project, message, cellId });
  await write(context, call, [], () => ({ puts: [event], result: undefined }));
}
