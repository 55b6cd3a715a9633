/** Browses the files in one of a volume's restore points. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { VolumeFile } from '../../../api/volumes/restore-points.ts';
import { pointText } from '../../../api/volumes/restore-points.ts';
import { formatBytes, shellWord } from '../../../base/core/text.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { withLocalTimes } from '../answer-lines.ts';
import { say } from '../dialogs/plan-lines.ts';
import { copies, opens, prompts } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { Page, Row } from '../page.ts';
import { poll } from '../page.ts';
import { localColumn } from '../table.ts';

/** Poll rarely: a restore point never changes, and each listing adds an audit log entry. */
const everyMs = 86_400_000;

const columns = [
  localColumn('name', 'NAME', 1, [12, 200]),
  localColumn('size', 'SIZE', 1, [4, 7], 'count'),
  localColumn('at', 'AGE', 1, [4, 5], 'age'),
  localColumn('type', 'TYPE', 2, [4, 9]),
];

export function filesPage({ domain, name }: VolumeId, point: string, path = ''): Page {
  const params = { domain, name };
  const source = `${volumeText(params)}@${point}`;

  const rowOf = (file: VolumeFile): Row => {
    const own = `${path}/${file.name}`;
    const isDirectory = file.type === 'directory';
    const download = prompts(`volume get ${source} ${shellWord(own)} .`);
    return {
      key: file.name,
      values: {
        name: isDirectory ? `${file.name}/` : file.name,
        size: file.type === 'file' ? formatBytes(file.bytes) : '',
        at: file.modifiedAt,
        type: file.type,
      },
      order: { size: file.bytes },
      keys: {
        enter: isDirectory ? opens(() => filesPage(params, point, own)) : download,
        restore: download,
        copy: copies(own),
      },
    };
  };

  return rowsPage<RouteOutput<'listVolumeFiles'>>({
    kind: 'volumes',
    crumb: `files(${source}${path})`,
    title: `${source} ${path || '/'}`,
    hintWords: { restore: 'download' },
    want: poll('files', 'listVolumeFiles', { params, body: { point, path } }, everyMs),
    content: (answer, context) => ({
      above: say(
        withLocalTimes(pointText(volumeText(params), answer.point), context),
        ...(answer.isTruncated ? [`Only ${answer.rows.length} entries are shown`] : []),
      ),
      columns,
      rows: answer.rows.map(rowOf),
      none: 'The directory is empty.',
    }),
    command: `skep volume files ${source} ${shellWord(path || '/')}`,
  });
}
