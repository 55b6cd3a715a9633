/** Registry connection settings. The password is encrypted by the vault and stored in a separate record. */
import { z } from 'zod';
import { isRegistry, registryHostOf } from './image-name.ts';
import { imageProblem } from './image-reference.ts';

/** Whether the text is a valid registry prefix for image names. */
function beginsNames(text: string): boolean {
  const [host = ''] = text.split('/');
  const port = Number(host.split(':')[1] ?? 443);
  const isHost = host === host.toLowerCase() && isRegistry(host) && port >= 1 && port <= 65_535;
  return isHost && imageProblem(`${text}/a`) === undefined;
}

const pathStepsMax = 8;

/** A registry, or a path within it that has its own credentials, such as `ghcr.io/team`. */
export const registryPlaceSchema = z
  .string()
  .max(200)
  .refine((place) => {
    const [host = '', ...path] = place.split('/');
    return registryHostOf(`${host}/a`) === host && path.length <= pathStepsMax && beginsNames(place);
  }, 'must be a registry or repository prefix, such as docker.io, registry.example.org:5000 or ghcr.io/team');

/** Returns the prefixes whose credentials may apply to a repository, longest first. The last is the registry itself. */
export function placesOf(repository: string): string[] {
  const steps = repository
    .toLowerCase()
    .split('/')
    .slice(0, pathStepsMax + 1);
  return steps.map((_step, at) => steps.slice(0, steps.length - at).join('/'));
}

export const hostOfPlace = (place: string): string => place.replace(/\/.*/, '');

export const mirrorsSchema = z
  .array(
    z
      .string()
      .max(200)
      .refine(beginsNames, 'must be HOST or HOST/PATH, such as mirror.example.org:5000, without https://'),
  )
  .max(8);

export const registrySchema = z.object({
  v: z.literal(1),
  /** The registry, or a path in it. */
  host: z.string(),
  /** Omitted if the cluster has no credentials. */
  username: z.string().optional(),
  /** CA certificates in PEM format, trusted for this registry only. */
  ca: z.string().optional(),
  /** Connects without TLS. */
  plainHttp: z.boolean(),
  /** Mirrors to try first, in order. */
  mirrors: z.array(z.string()),
  /** When it was last changed, in ms since 1970. */
  at: z.number(),
  by: z.string(),
});
export type Registry = Readonly<z.infer<typeof registrySchema>>;

export const loginSchema = z.strictObject({
  username: z
    .string()
    .min(1, 'must not be empty')
    .max(256)
    .regex(/^[^:\p{Cc}]*$/u, 'must not contain ":" or control characters'),
  /** Some clouds take a whole key file as the password. */
  password: z.string().min(1, 'must not be empty').max(16_384),
});

/** A source that a host can pull an image from: its registry or a mirror. */
export const sourceSchema = z.object({
  host: z.string(),
  /** For a mirror, the prefix that replaces the registry in the image name. */
  mirror: z.string().optional(),
  login: loginSchema.optional(),
  ca: z.string().optional(),
  plainHttp: z.boolean().optional(),
});
export type Source = Readonly<z.infer<typeof sourceSchema>>;
