/** Skep uploads project files from the client and mounts them read-only, so they cannot replace a writable mount. */

import { invalidState } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import { cleanPath } from '../read/paths.ts';
import type { Project } from '../read/project.ts';
import { cut } from '../translate/location.ts';
import { memberFor } from './order.ts';
import { pendingServices, type TakeOverFacts } from './review.ts';

/** Whether the file mounts this path read-write, directly or through `volumes_from`. */
function isWritableInFile(project: Project, key: string, path: string, seen = new Set<string>()): boolean {
  if (seen.has(key)) return false;
  const { volumes = [], volumes_from: lenders = [] } = project.services[key] ?? {};
  const own = volumes.find(({ target }) => cleanPath(target) === path);
  if (own !== undefined) return own.read_only !== true;

  return lenders
    .map((entry) => cut(entry, ':'))
    .some(([name, mode]) => mode !== 'ro' && isWritableInFile(project, name, path, seen.add(key)));
}

/** The writable bind mounts of the original containers that an upload replaces. */
const replacedMounts = (facts: TakeOverFacts) =>
  pendingServices(facts).flatMap((old) => {
    const { secrets, files } = memberFor(facts.spec, old) ?? {};
    return old.mounts.flatMap(({ source, target, isVolume, isReadOnly }) => {
      const upload = usesOf({ secrets, files }).find((use) => pathOf(use) === target);
      return upload === undefined || isVolume || isReadOnly ? [] : { key: old.key, source, target, upload };
    });
  });

/**
 * Throws unless the file declares each of those mounts read-only, and the upload has the host's contents.
 * @param matchesHost whether a file on the project's host has this content
 */
export function refuseUploadedData(
  facts: TakeOverFacts,
  project: Project,
  matchesHost: (source: string, base64: string) => boolean,
): void {
  const { spec, hosted, deletesData } = facts;
  const replaced = replacedMounts(facts);

  const writable = replaced.filter(({ key, target }) => isWritableInFile(project, key, target));
  const [first] = writable;
  if (first !== undefined) {
    const mounts = [...new Set(writable.map(({ key, target }) => `${target} in ${key}`))];
    throw invalidState(
      `Skep mounts project files read-only, but these are writable: ${someOf(mounts, 10)}`,
      `add :ro to each mount that is only read. To keep one writable, use its absolute path, as in ${first.source}:${first.target}`,
    );
  }

  if (hosted === undefined || deletesData) return;
  for (const { key, source, upload } of replaced) {
    const content = spec.secrets.find(({ kind, name }) => kind === upload.kind && name === upload.name);
    if (!upload.folder && content?.base64 !== undefined && matchesHost(source, content.base64)) continue;
    throw invalidState(
      `${key} may have written to ${source} on ${hosted.host}, which your copy would replace`,
      `${upload.folder ? 'mount the directory read-write, so that its data is copied' : `copy the file from ${hosted.host}`}. To use your copy anyway, add --delete-data`,
    );
  }
}
