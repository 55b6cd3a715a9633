/** Resources outside an application that an admin allows its users to access. Nothing is granted by default. */
import { z } from 'zod';
import { applicationNameSchema } from './application.ts';
import { anyHost, routeHostSchema } from './route.ts';

const list = <T extends z.ZodType>(entry: T) => z.array(entry).max(256).default([]);

/** A trailing `*` matches any suffix. */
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
  /** Route hostnames. `*.example.com` matches all subdomains. */
  hosts: list(z.literal(anyHost).or(routeHostSchema)),
  /** Host ports, such as `8080` or `9000-9099`. */
  ports: list(z.string().refine(isPortRange, 'must be a port or a range, such as 8080 or 9000-9099')),
  /** Shared networks. */
  networks: list(pattern),
  /** Other applications that its containers can reach and its routes can use for forward auth. */
  reach: list(pattern),
  /** Secrets and files that the application does not own. */
  secrets: list(pattern),
  /** Images that an operator pushed, or that exist only on hosts. */
  images: list(pattern),
  /** Registries, or registry paths, whose credentials it can use. */
  registries: list(pattern),
  /** Host directories, including their subdirectories. Append `:ro` for read-only access. */
  hostFolders: list(folder),
  /** Container privileges, such as `privileged` or `capability=NET_ADMIN`. */
  rights: list(pattern),
  /** Docker volumes that the application may adopt. */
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
  /** Revoked directories. Workloads that mount them keep running, so symlinks must still not escape them. */
  revokedFolders: z.array(folder).optional(),
  at: z.number(),
  by: z.string(),
});
