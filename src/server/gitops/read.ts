/** Reads the application from the latest commit and plans its deployment. */

import { createHash } from 'node:crypto';
import { applicationRoutes } from '../../api/applications/application-routes.ts';
import type { CheckoutAnswer, CheckoutRequest } from '../../api/gitops/checkout.ts';
import { cleanLine } from '../../base/core/clean-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someLines } from '../../base/core/text.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Follow } from '../../model/follow.ts';
import { volumesIn } from '../../store/core/volumes.ts';
import { asUserOf } from '../access/as-user.ts';
import { planAnswer } from '../applications/plan.ts';
import { prepareFor } from '../applications/prepare-for.ts';
import { specOf } from '../applications/resolve-request.ts';
import type { ApiContext, Call } from '../context.ts';
import { readRevision } from '../records/applications.ts';
import { loginKey } from '../records/gitops.ts';
import { openSealed } from '../records/sealed.ts';
import type { Login, Source } from './git.ts';
import { storedVariables } from './values.ts';

/**
 * Credentials are encrypted together with their URL, so they are never sent to a different Git server after the record
 * changes.
 */
export type SealedLogin = Login & { readonly url: string };

export async function loginOf(context: ApiContext, { name, url }: Follow, signal: AbortSignal) {
  const text = await openSealed(context, loginKey(name), signal);
  const login = text === undefined ? undefined : (JSON.parse(text) as SealedLogin);
  return login?.url === url ? login : undefined;
}

export async function sourceOf(context: ApiContext, follow: Follow, signal: AbortSignal): Promise<Source> {
  const { url, branch, isTag, hostKeys, ca } = follow;
  const login = follow.login === 'none' ? {} : await loginOf(context, follow, signal);
  if (login !== undefined) return { ...login, url, branch, isTag, hostKeys, ca };
  throw new SkepError('Unavailable', `the ${follow.login} cannot be decrypted. Run 'skep app follow' again`);
}

export async function requestOf(
  context: ApiContext,
  follow: Follow,
  signal: AbortSignal,
): Promise<CheckoutRequest> {
  const { state } = context.replica;
  const { name, paths, envFiles, profiles } = follow;
  const application = state.applications.get(name)?.value;
  const revision =
    application && (await readRevision(context, application, application.history[0].number, signal));
  const earlier = {
    mesh: state.meshHosts.size > 0,
    volumes: volumesIn(state, name).map((one) => one.name),
    spec: revision && specOf(revision),
  };
  return { name, paths, envFiles, profiles, stored: storedVariables(state, name, earlier.spec), earlier };
}

export const digestOf = (spec: ApplicationSpec): string =>
  createHash('sha256').update(JSON.stringify(spec)).digest('hex');

export const applyRequestOf = (spec: ApplicationSpec) =>
  applicationRoutes.planApplication.body.parse({ spec });

/** A commit has only the permissions of a user scoped to its application, regardless of the caller. */
export async function planOf(context: ApiContext, name: string, spec: ApplicationSpec, call: Call) {
  const limited = asUserOf(name, call);
  return await planAnswer(context, await prepareFor(context, name, applyRequestOf(spec), limited), limited);
}

/** Truncates the details to keep the record small. */
export const detailsOf = (lines: readonly string[]): string[] =>
  someLines(lines, 12).map((line) => cleanLine(line, 600));

export function placeText(file: string, line: number): string {
  if (file === '.') return 'the repository root';
  return line === 0 ? file : `${file}:${line}`;
}

/** Lists errors before warnings. */
export const findingLines = ({ findings }: CheckoutAnswer): string[] =>
  (['refused', 'warning'] as const).flatMap((wanted) =>
    findings
      .filter(({ severity }) => severity === wanted)
      .map(({ file, line, key, text }) =>
        [placeText(file, line), wanted, key, text].filter(Boolean).join(': '),
      ),
  );
