/** Messages between a server and the process that reads a Git checkout. */
import { z } from 'zod';
import { type ApplicationSpec, applicationSpecSchema } from '../../model/application.ts';

export interface CheckoutRequest {
  readonly name: string;
  readonly paths: readonly string[];
  readonly envFiles: readonly string[];
  readonly profiles: readonly string[];
  /** Names of the variables that have a value stored in the cluster. The reader never receives the values. */
  readonly stored: readonly string[];
  /** The application's existing state in the cluster. */
  readonly earlier: {
    readonly volumes: readonly string[];
    readonly spec?: ApplicationSpec | undefined;
    readonly mesh?: boolean;
  };
}

export interface CheckoutJob extends CheckoutRequest {
  readonly root: string;
  /** Each symlink in the commit, with its target. */
  readonly links: readonly (readonly [string, string])[];
  /** Submodules and Git LFS files, whose content is missing from the checkout. */
  readonly unfetched?: readonly string[];
  /** Files encrypted with git-crypt. */
  readonly encrypted?: readonly string[];
}

export const checkoutAnswerSchema = z.object({
  /** Omitted if anything was rejected. */
  spec: applicationSpecSchema.optional(),
  /** Unset variables in image names, for which the defaults apply. */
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
 * Resolves a path relative to the checkout root, following symlinks one component at a time like the kernel. Returns
 * undefined if it leaves the checkout at any point or loops.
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
