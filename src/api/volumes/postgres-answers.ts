/** A host's responses about the PostgreSQL data in a volume. */

import { z } from 'zod';

const postgresDataSchema = z.object({
  /** The data directory, relative to the root of the volume. */
  subpath: z.string(),
  major: z.number(),
  /** The modification time of pg_control, which a server rewrites before it accepts connections. */
  changedAt: z.number(),
});
export type PostgresData = Readonly<z.infer<typeof postgresDataSchema>>;

export const foundPostgresSchema = z.object({ directories: z.array(postgresDataSchema) });

export const upgradedPostgresSchema = z.object({
  tables: z.number(),
  rows: z.number(),
  changedAt: postgresDataSchema.shape.changedAt,
});
export type UpgradedPostgres = Readonly<z.infer<typeof upgradedPostgresSchema>>;
