/** Resumes a paused container without Docker, through the containerd service that Docker uses. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runShortProgram } from '../../base/short-program.ts';

/** Contains a directory per namespace, each with a directory per container. */
const tasksDirectory = '/run/containerd/io.containerd.runtime.v2.task';
const deadlineMs = 10_000;

/** Returns false if containerd does not run the container, as with Podman, or could not resume it. */
export async function resumeWithContainerd(id: string, signal: AbortSignal): Promise<boolean> {
  // Docker's namespace is `moby`, with a suffix under userns-remap.
  const namespaces = await readdir(tasksDirectory).catch(() => []);
  const namespace = namespaces.find((name) => existsSync(join(tasksDirectory, name, id)));
  if (namespace === undefined) return false;

  const args = ['--namespace', namespace, 'tasks', 'resume', id];
  return await runShortProgram('ctr', args, { deadlineMs, signal }).then(
    () => true,
    () => false,
  );
}
