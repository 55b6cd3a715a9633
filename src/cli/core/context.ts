/**
 * A context holds a cluster's addresses and a user's certificate. `skep user add` creates it, and `skep ctx` manages
 * it.
 */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { parseJson } from '../../base/core/read-json.ts';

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
  /**
   * The `servers` learned from the cluster, which may later remove them. The rest were set by the user and are kept.
   */
  learned: z.array(z.string()).optional(),
  /** SSH destinations to tunnel through; the first that works is used. If absent, the client connects directly. */
  ssh: z.array(z.string().min(1)).min(1).optional(),
  ca: pem,
  /** The trust epoch (model/auth.ts) when the certificate was issued. Defaults to 0. */
  trust: z.number().int().optional(),
  /** The certificate's expiry and renewal times, in Unix milliseconds. */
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
 * Updates the context with the cluster's current servers. The address that responded is kept and listed first, because
 * it may be the only reachable one.
 */
export function withServers(context: Context, named: readonly string[], answered: string): Context {
  // Older releases did not record which addresses were learned.
  const own = ownServers({ ...context, learned: context.learned ?? [...named] });
  const first = context.servers.filter((address) => address === answered);
  const servers = [...new Set([...first, ...own, ...named])];
  return { ...context, servers, learned: servers.filter((address) => !own.includes(address)) };
}

/** Replaces the context's manually set addresses. */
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
  const json = parseJson(text);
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
