/**
 * The streams of `skep cp` and `skep forward`. The cell begins with `opened`. Each side ends its data with `endInput`.
 * The cell then sends `exit`, and the client closes the connection. A stream that ends in another way is incomplete.
 */
import { z } from 'zod';

const path = z.string().min(1).max(4_096);
const port = z.coerce.number().int().min(1).max(65_535);

/** Stream query parameters for copies and port forwarding. */
export const copyForwardQuery = {
  /** For copyIn and copyOut: a path in the container. */
  path: path.optional(),
  /** For copyOut: copies the target of a symlink at `path`. */
  followLink: z.stringbool().optional(),
  /** For forward: a TCP port of the container. */
  port: port.optional(),
  /** For forward: only checks whether the host would connect. */
  check: z.stringbool().optional(),
};

const container = { instanceGuid: z.string(), sidecar: z.string().optional() };

export const copyForwardRequests = [
  /** The client sends a tar. The cell unpacks it in `path` if that is a directory, or else in its parent. */
  z.object({ kind: z.literal('copyIn'), ...container, path }),
  /** The cell sends a tar whose first entry is `path`. `stopped` selects that instance's exited container. */
  z.object({
    kind: z.literal('copyOut'),
    ...container,
    path,
    followLink: z.boolean(),
    stopped: z.object({ guid: z.string(), index: z.number().int() }).optional(),
  }),
  /** One TCP connection. */
  z.object({ kind: z.literal('forward'), instanceGuid: z.string(), port, check: z.boolean() }),
] as const;

export type CopyForwardRequest = z.infer<(typeof copyForwardRequests)[number]>;
export type CopyRequest = Exclude<CopyForwardRequest, { kind: 'forward' }>;
export type ForwardRequest = Extract<CopyForwardRequest, { kind: 'forward' }>;

/** Describes the path that a copy reads or writes. */
export const foundPathSchema = z.object({
  /** The absolute path, after following any requested symlink. */
  path: z.string(),
  kind: z.enum(['directory', 'file', 'missing']),
  size: z.number(),
  /** tmpfs mounts under the path, which the engine cannot access. */
  tmpfs: z.array(z.string()),
});
export type FoundPath = Readonly<z.infer<typeof foundPathSchema>>;

/** Notice codes for copy streams. */
export const copyNotices = {
  /** The file changed while the engine was reading it. */
  changed: 'changed',
  /** The host lacks the disk space to stage the upload, so files are written to the container as they arrive. */
  direct: 'direct',
} as const;

/** Frames a quarter of this size use 50% more CPU time. */
export const dataFrameBytes = 512 * 1024;

export const tmpfsHint = 'run tar inside the container instead: skep exec -i NAME -- tar …';
