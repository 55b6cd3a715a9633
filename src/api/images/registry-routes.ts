/** Routes for the logins and settings of registries. No answer has a password. */
import { z } from 'zod';
import { loginSchema, mirrorsSchema, registryPlaceSchema, registrySchema } from '../../model/registry.ts';
import { paths } from '../paths.ts';

const params = z.object({ host: registryPlaceSchema });

const changeSchema = z.strictObject({
  /** `username` and `password`. */
  login: loginSchema.optional(),
  /** Certificates of a private CA, as PEM. Null: none. */
  ca: z.string().max(65_536).nullable().optional(),
  /** `true`: cells talk to the registry without TLS. */
  plainHttp: z.boolean().optional(),
  /** Each is `HOST` or `HOST/PATH`. Cells ask them first, in this order. */
  mirrors: mirrorsSchema.optional(),
  /** `false`: save it without asking the registry. */
  test: z.boolean().default(true),
});
export type RegistryChange = z.infer<typeof changeSchema>;

export const registryRoutes = {
  /** The registries that have a login or a setting. */
  listRegistries: { ...paths.listRegistries, response: z.object({ rows: z.array(registrySchema) }) },
  /**
   * Saves a `login` (`username`, `password`) or settings. What is absent stays. A cell first tests a login, a CA or plain HTTP, and
   * `testedBy` names it. If the registry has a login, a new `ca` or `plainHttp` needs the login again. `replaced` is the other
   * user whose login is gone. A `host` with a path, such as `ghcr.io%2Fteam`, takes a login for the images below it.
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
  /** Deletes the login. The other settings stay. */
  logoutRegistry: {
    ...paths.logoutRegistry,
    params,
    response: z.object({ revision: z.number(), registry: registrySchema }),
  },
} as const;
