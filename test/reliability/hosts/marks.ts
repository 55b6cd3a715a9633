/** Counts task runs. Each task reports by requesting its own name from a web server in this process. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { clientAddress } from './rig.ts';

export interface Marks {
  readonly counts: ReadonlyMap<string, number>;
  /** Returns the command with which a task reports. It uses nc, because busybox's wget crashes when given a timeout. */
  command(guid: string): string;
  stop(): void;
}

const port = 7999;

export async function countMarks(): Promise<Marks> {
  const counts = new Map<string, number>();
  const server = createServer((request, response) => {
    const guid = request.url?.slice(1) ?? '';
    counts.set(guid, (counts.get(guid) ?? 0) + 1);
    response.end('counted\n');
  });
  server.listen(port, clientAddress);
  await once(server, 'listening');
  return {
    counts,
    command: (guid) => `printf 'GET /${guid} HTTP/1.0\\r\\n\\r\\n' | nc -w 3 ${clientAddress} ${port}`,
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
}
