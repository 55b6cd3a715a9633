/**
 * Console sessions. A console is a shell that outlives its client by a few minutes. The cell keeps the process and its
 * last screen, and redraws that screen when a client reattaches. Closing the connection only detaches; the `close`
 * control frame ends the session.
 */
import { z } from 'zod';

/** How long a session is kept without a client. */
export const consoleGraceMs = 10 * 60_000;
/** The maximum number of concurrent sessions per cell. */
export const consoleSessionsMax = 64;

/**
 * A session ID: the host name, a dot and a random suffix, so that servers can route to the host. Host names may contain
 * dots, so split at the last one.
 */
export const consoleSessionSchema = z
  .string()
  .max(160)
  .regex(/^[a-zA-Z0-9][a-zA-Z0-9._-]*\.[a-z0-9]+$/, 'must be a console session ID in the form HOST.SUFFIX');

/** Returns the ID of the cell that hosts the session. */
export function cellOfConsole(session: string): string {
  return session.slice(0, session.lastIndexOf('.'));
}

export const consoleInfoSchema = z.object({
  session: z.string(),
  /** `web/0`, a task name, or the host name for a host shell. */
  target: z.string(),
  /** Empty for a host shell. */
  instanceGuid: z.string(),
  /** True for a host shell, where `target` is the host. */
  host: z.boolean().optional(),
  args: z.array(z.string()),
  /** Who opened the session, as shown in the event log. */
  by: z.string(),
  openedAt: z.number(),
  /** How many clients are attached. */
  clients: z.number().int(),
  /** When the last client left. Absent while one is attached. */
  detachedAt: z.number().optional(),
  columns: z.number().int(),
  rows: z.number().int(),
  /** The title that the program set, cut to 200 characters. */
  title: z.string(),
});
export type ConsoleInfo = Readonly<z.infer<typeof consoleInfoSchema>>;

/** What runs in the session, for lists. */
export function consoleRuns({ host, args }: ConsoleInfo): string {
  if (host === true) return 'host shell';
  return args.length === 0 ? 'login shell' : args.join(' ');
}

/** The one frame of a `consoles` stream. */
export const consoleListSchema = z.object({ cellId: z.string(), consoles: z.array(consoleInfoSchema) });
export type ConsoleList = Readonly<z.infer<typeof consoleListSchema>>;

/** Audit log descriptions of a console without a command, in a container and on a host. */
export const loginShells = ['a login shell', 'a login shell on the host itself'];

/** A terminal size. */
export const sizeSchema = z.object({
  columns: z.number().int().min(1).max(10_000),
  rows: z.number().int().min(1).max(10_000),
});
