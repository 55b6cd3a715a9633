/** A major upgrade of a volume's PostgreSQL data, which a dump and restore carries into a new copy of the volume. */

import { z } from 'zod';

const versionSchema = z.object({
  major: z.number(),
  image: z.string().max(1_024),
  /** The data directory, relative to the root of the volume. */
  subpath: z
    .string()
    .max(1_024)
    .refine((path) => !path.split('/').includes('..')),
});

export const postgresUpgradeSchema = z.object({
  from: versionSchema,
  to: versionSchema,
  /** The service's memory limit. 0 means unlimited. */
  memoryMb: z.number(),
  /** `shared_preload_libraries`, if the service's command sets it. Some extensions cannot be created without it. */
  libraries: z.string().max(1_024).optional(),
});
export type PostgresUpgrade = Readonly<z.infer<typeof postgresUpgradeSchema>>;

export const upgradeText = ({ from, to }: PostgresUpgrade): string =>
  `PostgreSQL ${from.major} to ${to.major}`;

export const upgradeImages = ({ from, to }: PostgresUpgrade): string[] => [from.image, to.image];

/** What an image's environment says about the PostgreSQL server in it. */
export const postgresImageSchema = z.object({
  major: z.number(),
  /** The default data directory. */
  directory: z.string().max(4_096).optional(),
});
export type PostgresImage = Readonly<z.infer<typeof postgresImageSchema>>;

/** The official images and those built on them set PG_MAJOR. Debian's packages put the version in PATH. */
export function postgresImageOf(env: readonly string[]): PostgresImage | undefined {
  const variable = (name: string) =>
    env.findLast((one) => one.startsWith(`${name}=`))?.slice(name.length + 1);
  const inPath = /\/postgresql\/([\d.]+)\/bin/.exec(variable('PATH') ?? '')?.[1];
  const major = Number(variable('PG_MAJOR') ?? inPath);
  return major > 0 ? { major, directory: variable('PGDATA')?.slice(0, 4_096) } : undefined;
}
