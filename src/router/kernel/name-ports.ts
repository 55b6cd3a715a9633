/** Moves the last clients off a view's name server after it has been replaced. */
import { deleteFlows } from './linux-kernel.ts';
import { type RunOptions, runTool } from './program.ts';

/** Returns false while the rules still send queries to this port. */
export async function releaseNamePort(port: number, run: RunOptions): Promise<boolean> {
  const map = await runTool('nft', ['list', 'map', 'ip', 'skep', 'name-ports'], run);
  if (map.includes(`: ${port}`)) return false;

  // A client that keeps its UDP socket, such as nginx, would otherwise stay with the old port.
  await deleteFlows(['-p', 'udp', '--orig-port-dst', '53', '--reply-port-src', `${port}`], run);
  return true;
}
