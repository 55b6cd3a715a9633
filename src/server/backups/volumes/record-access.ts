/** Records in the event log who reads a volume's files. */
import { pointName, type RestorePoint } from '../../../api/volumes/restore-points.ts';
import { type VolumeId, volumeText } from '../../../model/volume-use.ts';
import { clipReason } from '../../../model/workload.ts';
import type { ApiContext, Call } from '../../context.ts';
import { putEvent, write } from '../../write.ts';

/** Records the caller in the event log before any data is returned. */
export async function recordAccess(
  context: ApiContext,
  call: Call,
  id: VolumeId,
  what: string,
  point: RestorePoint,
) {
  const message = clipReason(`requested from ${pointName(point)}: ${what}`);
  const line = putEvent(context, call, { type: 'volume.exported', subject: volumeText(id), message });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));
}
