/** What an admin lets the users of one application use beyond the application's own things. Without a record: nothing. */
import { z } from 'zod';
import { applicationNameSchema } from './application.ts';
import { anyHost, routeHostSchema } from './route.ts';

const list = <T extends z.ZodType>(entry: T) => z.array(entry).max(256).default([]);

/** A `*` at the end stands for any rest. */
const pattern = z
  .string()
  .max(1_024)
  .regex(/^(?!$)[^*\p{Cc}]*\*?$/u, 'must be a name, which may end with *');

const isPortRange = (text: string): boolean => {
  const [, from = '0', to = from] = /^([1-9]\d*)(?:-([1-9]\d*))?$/.exec(text) ?? [];
  return Number(from) >= 1 && Number(from) <= Number(to) && Number(to) <= 65_535;
};

const folder = z
  .string()
  .max(1_024)
  .regex(
    /^((\/(?!\.\.?(\/|:|$))[^/:\p{Cc}]+)+|\/)(:ro)?$/u,
    'must be an absolute path, which may end with :ro',
  );

export const grantsShape = {
  /** Host names of routes. `*.example.com` stands for all names below it. */
  hosts: list(z.literal(anyHost).or(routeHostSchema)),
  /** Ports of hosts, such as `8080` or `9000-9099`. */
  ports: list(z.string().refine(isPortRange, 'must be a port or a range, such as 8080 or 9000-9099')),
  /** Shared networks. */
  networks: list(pattern),
  /** Other applications that its containers may reach, and whose login services its routes may ask. */
  reach: list(pattern),
  /** Secrets and files that are not its own. */
  secrets: list(pattern),
  /** Images that an operator has pushed, or that only hosts have. */
  images: list(pattern),
  /** Registries, or paths in them, whose login it may use. */
  registries: list(pattern),
  /** Directories of hosts, with all that is below them. With `:ro` at the end, only for reading. */
  hostFolders: list(folder),
  /** Rights of a cell, such as `privileged` or `capability=NET_ADMIN`. */
  rights: list(pattern),
  /** Docker volumes that it may adopt. */
  dockerVolumes: list(pattern),
  volumeDrivers: list(pattern),
  backupTargets: list(pattern),
};

export const grantListsSchema = z.strictObject(grantsShape);
export type GrantLists = Readonly<z.infer<typeof grantListsSchema>>;
export type GrantKind = keyof GrantLists;

export const grantsSchema = z.object({
  v: z.literal(1),
  application: applicationNameSchema,
  ...grantsShape,
  /** Directories that were taken back. What mounts them runs on, and a link must still not lead out of them. */
  revokedFolders: z.array(folder).optional(),
  at: z.number(),
  by: z.string(),
});
export type Grants = Readonly<z.infer<typeof grantsSchema>>;
