/**
 * A context: the addresses of a cluster and one person's certificate for it. `skep user add` writes it, and `skep
 * ctx` keeps it.
 */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';

export interface NamedContext {
  readonly name: string;
  readonly context: Context;
}

const pem = z.string().startsWith('-----BEGIN ');

export const contextSchema = z.object({
  v: z.literal(1),
  /** The name of the user. */
  user: z.string(),
  clusterId: z.string(),
  /** Addresses of the API. A client tries them in turn. */
  servers: z.array(z.string().min(1)).min(1),
  /** Those of `servers` that the cluster has named, and may take back. The others are the user's own, and stay. */
  learned: z.array(z.string()).optional(),
  /** Logins for the user's `ssh`. The client reaches the servers through the first that works. Absent: directly. */
  ssh: z.array(z.string().min(1)).min(1).optional(),
  ca: pem,
  /** The trust epoch (model/auth.ts) when the certificate was made; absent: 0. */
  trust: z.number().int().optional(),
  /** When the certificate ends, and when to renew it; milliseconds since 1970. */
  endsAt: z.number().optional(),
  renewAt: z.number().optional(),
  certificate: pem,
  key: pem,
});
export type Context = z.infer<typeof contextSchema>;

export const contextText = (context: Context): string => `${JSON.stringify(context, null, 2)}\n`;

const ownServers = ({ servers, learned = [] }: Context): string[] =>
  servers.filter((address) => !learned.includes(address));

/**
 * The context with the servers that the cluster has now. The address that has answered stays and comes first, because
 * it may be the only one that works from here.
 */
export function withServers(context: Context, named: readonly string[], answered: string): Context {
  // Older releases do not note what they have learned.
  const own = ownServers({ ...context, learned: context.learned ?? [...named] });
  const first = context.servers.filter((address) => address === answered);
  const servers = [...new Set([...first, ...own, ...named])];
  return { ...context, servers, learned: servers.filter((address) => !own.includes(address)) };
}

/** The context with these addresses in place of those that the user has set before. */
export function withOwnServers(context: Context, own: readonly string[]): Context {
  const isLearned = (address: string): boolean => context.learned?.includes(address) ?? true;
  const learned = context.servers.filter((address) => isLearned(address) && !own.includes(address));
  return { ...context, servers: [...new Set([...own, ...learned])], learned };
}

/** Throws `InvalidConfig`. The error does not repeat the content, because the file holds a key. */
export function parseContext(
  text: string,
  from: string,
  hint = "create a context file with 'skep user add NAME --role ROLE --file FILE'",
): Context {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    json = undefined;
  }
  const parsed = contextSchema.safeParse(json);
  if (parsed.success) return parsed.data;
  const field = parsed.error.issues[0]?.path.join('.');
  const reason = field ? `"${field}" is missing or invalid` : 'it is not a JSON object';
  throw new SkepError('InvalidConfig', `${from} is not a valid context: ${reason}`, { hint });
}

/** Throws `InvalidRequest` for a name that is not safe as a file name. */
export function checkContextName(name: string): string {
  if (/^[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}$/.test(name)) return name;
  throw new SkepError('InvalidRequest', `invalid context name ${JSON.stringify(name)}`, {
    hint: 'names must start with a letter or digit and contain only letters, digits, ".", "_" and "-"',
  });
}
