/** What a server and the process that reads a checkout tell each other. */
import { z } from 'zod';
import { type ApplicationSpec, applicationSpecSchema } from '../../model/application.ts';

export interface CheckoutRequest {
  readonly name: string;
  readonly paths: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  /** The variables for which a person gave the cluster a value. The reader gets no value. */
  readonly stored: readonly string[];
  /** What the cluster has of the application. */
  readonly earlier: {
    readonly volumes: readonly string[];
    readonly spec?: ApplicationSpec | undefined;
    readonly mesh?: boolean;
  };
}

export interface CheckoutJob extends CheckoutRequest {
  readonly root: string;
  /** Each link of the commit, and where it leads. */
  readonly links: readonly (readonly [string, string])[];
  /** Submodules, and files of Git LFS. The checkout lacks their content. */
  readonly unfetched?: readonly string[];
  /** Files of git-crypt. */
  readonly encrypted?: readonly string[];
}

export const checkoutAnswerSchema = z.object({
  /** Absent: something is refused. */
  spec: applicationSpecSchema.optional(),
  /** Variables in the names of images that have no value, so their defaults count. */
  imageDefaults: z.array(z.object({ service: z.string(), variable: z.string() })).optional(),
  findings: z.array(
    z.object({
      severity: z.enum(['refused', 'warning', 'note']),
      file: z.string(),
      line: z.number(),
      key: z.string(),
      text: z.string(),
    }),
  ),
});
export type CheckoutAnswer = z.infer<typeof checkoutAnswerSchema>;

const linksInRowMax = 40;

/**
 * Where a path leads, from the top of the checkout. It follows links as the kernel does, step by step. Undefined: it
 * leaves the checkout on its way, or has no end.
 */
export function pathInCheckout(links: ReadonlyMap<string, string>, path: string): string | undefined {
  if (/^[/~]/.test(path)) return undefined;
  const done: string[] = [];
  const left = path.split('/');
  let followed = 0;
  for (let step = left.shift(); step !== undefined; step = left.shift()) {
    if (step === '' || step === '.') continue;
    if (step === '..') {
      if (done.pop() === undefined) return undefined;
      continue;
    }
    const target = links.get([...done, step].join('/'));
    if (target === undefined) done.push(step);
    else if (target.startsWith('/') || ++followed > linksInRowMax) return undefined;
    else left.unshift(...target.split('/'));
  }
  return done.join('/') || '.';
}
