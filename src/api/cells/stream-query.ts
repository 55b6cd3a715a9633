/** Query parameters for opening a stream. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { consoleSessionSchema } from './console-shapes.ts';
import { copyForwardQuery } from './copy-forward.ts';

/**
 * `target` is `NAME/INDEX`, or a task name with `task=1`. For `stats` and `consoles` of a whole host, set `cell` and
 * omit `target`. `doctor` needs only `cell`. Reattaching to a console needs only `session`.
 */
export const streamQuerySchema = z.object({
  kind: z.enum([
    'logs',
    'exec',
    'attach',
    'stats',
    'console',
    'consoles',
    'upgrade',
    'doctor',
    'copyIn',
    'copyOut',
    'forward',
  ]),
  ...copyForwardQuery,
  target: z.string().default(''),
  /**
   * For logs: the instance GUID, which distinguishes an old instance from its replacement.
   */
  instanceGuid: z.string().max(256).optional(),
  /** For logs, exec and copies: this sidecar of the instance. */
  sidecar: z.string().max(63).optional(),
  task: z.stringbool().default(false),
  /** The host for stats, consoles, upgrade and doctor. For console: opens a shell on this host. */
  cell: cellIdSchema.optional(),
  /** For console: reattaches to this session. */
  session: consoleSessionSchema.optional(),
  /** For console: attaches read-only. */
  watch: z.stringbool().default(false),
  /**
   * For exec and console: the command, with one `arg` per argument. A console defaults to a login shell. For upgrade:
   * the action.
   */
  arg: z.array(z.string()).default([]),
  /** For exec: the arguments come as the first message, a JSON array, because they are too long for a URL. */
  argsFollow: z.stringbool().default(false),
  /** For exec: the first message is a JSON object with `args` and optional `env` and `dir`. */
  processFollows: z.stringbool().default(false),
  tty: z.stringbool().default(false),
  stdin: z.stringbool().default(false),
  user: z.string().optional(),
  columns: z.coerce.number().int().min(1).max(10_000).optional(),
  rows: z.coerce.number().int().min(1).max(10_000).optional(),
  follow: z.stringbool().default(false),
  tail: z.coerce.number().int().min(0).optional(),
  since: z.coerce.number().optional(),
  previous: z.stringbool().default(false),
});
export type StreamQuery = z.infer<typeof streamQuerySchema>;
