/** Routes for registry credentials and settings. Responses never include passwords. */
import { z } from 'zod';
import { loginSchema, mirrorsSchema, registryPlaceSchema, registrySchema } from '../../model/registry.ts';
import { paths } from '../paths.ts';

const params = z.object({ host: registryPlaceSchema });

const changeSchema = z.strictObject({
  /** `username` and `password`. */
  login: loginSchema.optional(),
  /** Private CA certificates in PEM format, or `null` for none. */
  ca: z.string().max(65_536).nullable().optional(),
  /** Connects to the registry without TLS. */
  plainHttp: z.boolean().optional(),
  /** Mirrors to try first, in order, as `HOST` or `HOST/PATH`. */
  mirrors: mirrorsSchema.optional(),
  /** Set to `false` to skip the connection test. */
  test: z.boolean().default(true),
});
export type RegistryChange = z.infer<typeof changeSchema>;

export const registryRoutes = {
  /** Lists the configured registries. */
  listRegistries: { ...paths.listRegistries, response: z.object({ rows: z.array(registrySchema) }) },
  /**
   * Saves registry credentials (`login`) or settings. Omitted fields are unchanged, but changing `ca` or `plainHttp`
   * requires resending any credentials. `testedBy` is the host that tested the connection, and `replaced` is the
   * previous user. A `host` such as `ghcr.io%2Fteam` scopes the credentials to that path.
   */
  setRegistry: {
    ...paths.setRegistry,
    params,
    body: changeSchema,
    response: z.object({
      revision: z.number(),
      registry: registrySchema,
      testedBy: z.string().optional(),
      replaced: z.string().optional(),
    }),
  },
  /** Deletes a registry's credentials, keeping its other settings. */
  logoutRegistry: {
    ...paths.logoutRegistry,
    params,
    response: z.object({ revision: z.number(), registry: registrySchema }),
  },
} as const;
