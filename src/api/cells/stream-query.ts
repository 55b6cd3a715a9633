/** What a client asks for when it opens a stream. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';
import { consoleSessionSchema } from './console-shapes.ts';
import { copyForwardQuery } from './copy-forward.ts';

/**
 * `target`: `NAME/INDEX`, or with `task=1` the name of a task. `stats` and `consoles` can also be about a whole cell:
 * `cell` and no target. `doctor` needs only `cell`. To join a console again, `session` is enough.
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
   * For logs: the guid of the instance that is meant, because an old instance and its replacement have one name. Older
   * servers ignore it.
   */
  instanceGuid: z.string().max(256).optional(),
  /** For logs, exec and copies: this sidecar of the instance. */
  sidecar: z.string().max(63).optional(),
  task: z.stringbool().default(false),
  /** For stats, consoles, upgrade and doctor. For console: a shell on the host of this cell. */
  cell: cellIdSchema.optional(),
  /** For console: joins this session again. */
  session: consoleSessionSchema.optional(),
  /** For console: only shows the session. */
  watch: z.stringbool().default(false),
  /**
   * For exec and console: the command, one `arg` for each word. A console without any is a login shell. For upgrade:
   * the action.
   */
  arg: z.array(z.string()).default([]),
  /** For exec: the arguments come as the first message, a JSON array, because they are too long for a URL. */
  argsFollow: z.stringbool().default(false),
  /** For exec: the first message is a JSON object with `args`, and perhaps `env` and `dir`. */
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
