/** Polls a repository once, from resolving its latest commit to deploying it. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { CheckoutRequest } from '../../api/gitops/checkout.ts';
import { cleanLine } from '../../base/core/clean-text.ts';
import { isNotFound, messageOf, SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { type Follow, type Head, shortCommit } from '../../model/follow.ts';
import { headMessage, ignoredFilesText } from '../../wording/gitops/follow-text.ts';
import { personOf } from '../../wording/status/event-text.ts';
import { refuseUncheckedData } from '../../wording/volumes/unchecked-data.ts';
import { asUserOf } from '../access/as-user.ts';
import { applyCommit } from '../applications/handlers.ts';
import { isOutdated } from '../applications/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { followKey, followLine } from '../records/gitops.ts';
import { demandRehearsal } from '../rehearsals/demand.ts';
import { decodeRecord, put, write } from '../write.ts';
import { decideCommit, isNoNews, needsRehearsal, outcomeOf } from './core/decide.ts';
import { droppedBy, isBeginning } from './core/dropped.ts';
import { baselineOf, isBusy, rehearsalOf } from './core/view.ts';
import type { ReadCommit, Source } from './git.ts';
import {
  applyRequestOf,
  detailsOf,
  digestOf,
  findingLines,
  placeText,
  planOf,
  requestOf,
  sourceOf,
} from './read.ts';
import { droppedFromDirectories, takeOverValues, withPersonalValues } from './values.ts';

export interface Looking {
  readonly context: ApiContext;
  readonly call: Call;
  /** The record as of the start of the poll. */
  readonly follow: Follow;
}

type Found = Omit<Head, 'since'>;

/** Returns the write's revision. Stores nothing and returns undefined if a user command has intervened. */
async function save({ context, call, follow }: Looking, change: Partial<Follow>, message?: string) {
  const key = followKey(follow.name);
  const { revision, result } = await write(context, call, [key], ([record]) => {
    const stored = decodeRecord('follow', record);
    if (stored?.turn !== follow.turn) return { result: false };
    const lines = message === undefined ? [] : [followLine(context, call, follow.name, message)];
    return { puts: [put(key, { ...stored, ...change }), ...lines], result: true };
  });
  return result ? revision : undefined;
}

/** Stores the commit's state. An approval stays valid until the commit has a result. */
function conclude(looking: Looking, found: Found, more: Partial<Follow> = {}) {
  const { context, follow } = looking;
  const { commit, subject, state, text } = found;
  const isSame = follow.head?.state === state && follow.head.text === text;
  const head = {
    ...found,
    since: isSame && state !== 'applied' ? (follow.head?.since ?? 0) : context.clock.now(),
  };
  const isOpen = state === 'applying' || state === 'rehearsing';
  const change = {
    head,
    failure: undefined,
    isDue: false,
    approval: isOpen ? follow.approval : undefined,
    ...(state === 'applied' && { current: { commit, subject, revision: found.revision ?? 0 } }),
    ...more,
  };
  const isNews = !isSame && !isOpen && state !== 'applied';
  return save(looking, change, isNews ? headMessage({ name: follow.name, head }).text : undefined);
}

function baselineNow({ context: { replica }, follow }: Looking): Partial<Follow> {
  const application = replica.state.applications.get(follow.name)?.value;
  return { baseline: application && baselineOf(replica.state, application) };
}

/** Records the outcome of the commit's deployment. */
export async function settle(looking: Looking, head: Head): Promise<void> {
  const { context, follow } = looking;
  const application = context.replica.state.applications.get(follow.name)?.value;
  const { state, text } = outcomeOf(head, application);
  if (state === 'applying') return;
  if (state === 'lost')
    return void (await save(looking, { head: undefined, isDue: follow.paused === undefined }));
  // A later manual deployment must not become the commit's baseline.
  const isLast = application?.history[0].number === head.revision && application?.apply.kind !== 'down';
  const { isDue } = follow;
  await conclude(looking, { ...head, state, text }, { isDue, ...(isLast && baselineNow(looking)) });
}

export async function look(looking: Looking): Promise<void> {
  const { context, call, follow } = looking;
  try {
    await lookAtHead(looking);
  } catch (error) {
    if (call.signal.aborted || (error instanceof SkepError && error.code === 'Fenced')) throw error;
    const text = cleanLine(`server ${context.server} cannot sync the repository: ${messageOf(error)}`, 500);
    // Ignore digits, because Git errors contain varying times and ports.
    const isKnown = follow.failure?.text.replace(/\d+/g, '') === text.replace(/\d+/g, '');
    if (isKnown && !follow.isDue) return;
    const failure = { since: follow.failure?.since ?? context.clock.now(), text };
    await save(looking, { failure }, follow.failure === undefined ? text : undefined);
  }
}

/** Falls back to a tag only on a user's request. Otherwise a tag could silently replace a deleted branch. */
async function findHead(looking: Looking) {
  const { context, call, follow } = looking;
  const ask = async (source: Source) => ({
    source,
    commit: await context.git.headOf(source, call.signal),
  });
  const source = await sourceOf(context, follow, call.signal);
  try {
    return await ask(source);
  } catch (error) {
    if (!isNotFound(error) || !follow.isDue || follow.isTag) throw error;
    const found = await ask({ ...source, isTag: true }).catch(() => Promise.reject(error));
    await save(looking, { isTag: true });
    return found;
  }
}

async function lookAtHead(looking: Looking): Promise<void> {
  const { context, call, follow } = looking;
  const { git } = context;
  const { source, commit } = await findHead(looking);
  if (commit === follow.head?.commit && follow.head.state !== 'rehearsing' && !follow.isDue) {
    if (follow.failure !== undefined)
      await save(looking, { failure: undefined }, 'the repository is reachable again');
    return;
  }
  const request = await requestOf(context, follow, call.signal);
  const read = await git
    .read(source, request, follow.current?.commit, call.signal)
    .catch((error: unknown) => {
      if (error instanceof SkepError && error.code === 'TooLarge') return error;
      throw error;
    });
  if (read instanceof SkepError) {
    const text = [read.message, read.hint].filter(Boolean).join('; ');
    return void (await conclude(looking, { commit, subject: '', state: 'refused', text, details: [] }));
  }
  const known = { commit: read.commit, subject: read.subject, details: detailsOf(findingLines(read)) };
  if (read.spec === undefined) {
    const { file = '', line = 0 } = read.findings.find(({ severity }) => severity === 'refused') ?? {};
    const text = cleanLine(`error in ${placeText(file, line)}`, 300);
    return void (await conclude(looking, { ...known, state: 'refused', text }));
  }
  try {
    await carryOut(looking, request, { ...read, spec: read.spec });
  } catch (error) {
    if (!(error instanceof SkepError) || error.retryable || error.code === 'Fenced' || call.signal.aborted)
      throw error;
    const text =
      error.code === 'Unauthorized'
        ? `the commit requires more permissions than have been granted to application ${follow.name}`
        : 'the cluster rejected its deployment plan';
    const details = detailsOf([[error.message, error.hint].filter(Boolean).join('; '), ...known.details]);
    await conclude(looking, { ...known, state: 'refused', text, details });
  }
}

/**
 * A result without `state` means the rehearsal passed.
 * @param change identifies the files and what they would replace; earlier results apply only if it matches
 */
async function rehearse(
  { context, call, follow }: Looking,
  spec: ApplicationSpec,
  change: string,
): Promise<Partial<Pick<Found, 'state' | 'text' | 'rehearsal'>>> {
  // A `sync` retries a failed commit, but reuses a rehearsal that has already started.
  const begun = rehearsalOf(context.replica.state, follow)?.key;
  const { state, name, text } = await demandRehearsal(context, asUserOf(follow.name, call), {
    application: follow.name,
    purpose: 'follow',
    key: begun?.startsWith(change) ? begun : `${change} ${follow.turn}`,
    request: applyRequestOf(spec),
  });
  if (state === 'passed') return { rehearsal: name };
  if (state === 'going') return { state: 'rehearsing', text: name ?? text, rehearsal: name };
  const failed = `its test deployment failed (skep rehearsal show ${name}): ${text}`;
  return { state, text: failed, rehearsal: name };
}

type UsableCommit = ReadCommit & { readonly spec: ApplicationSpec };

async function judge(
  { context, call, follow }: Looking,
  request: CheckoutRequest,
  read: UsableCommit,
  plan: ApplicationPlan,
) {
  const { state } = context.replica;
  const { commit, subject, isRewritten, spec } = read;
  const digest = digestOf(spec);
  const application = state.applications.get(follow.name)?.value;
  const isFirst = isBeginning(follow) && application !== undefined && application.apply.kind !== 'down';
  const dropped = droppedBy(state, follow, request.earlier.spec, read);
  if (isBeginning(follow))
    dropped.push(...(await droppedFromDirectories(context, request.earlier.spec, spec, call.signal)));
  const verdict = decideCommit(follow, { digest, isRewritten, isFirst, dropped }, plan);
  const advice =
    verdict.state === 'waiting' && dropped.length > 0 ? [ignoredFilesText(follow.name, request.stored)] : [];
  return {
    commit,
    subject,
    digest,
    details: detailsOf([...advice, ...findingLines(read), ...plan.warnings]),
    ...verdict,
  };
}

function staleVolumesOf({ replica }: ApiContext, spec: ApplicationSpec): Follow['staleVolumes'] {
  const application = replica.state.applications.get(spec.name)?.value;
  return spec.volumes
    .filter((one) => isOutdated(application, one))
    .map(({ name, fill }) => ({ name, folder: fill?.folder ?? '', filled: application?.filled[name] ?? '' }));
}

async function carryOut(looking: Looking, request: CheckoutRequest, read: UsableCommit): Promise<void> {
  const { context, call, follow } = looking;
  const { name, head, approval } = follow;
  const { commit, subject } = read;
  const digest = digestOf(read.spec);
  if (head !== undefined && isNoNews(follow, digest))
    return void (await conclude(looking, { ...head, commit, subject }));
  const spec = await withPersonalValues(context, read.spec, call.signal);
  const plan = await planOf(context, name, spec, call);
  // Another change may have started during the fetch. The plan's basis guards against later ones.
  if (isBusy(context.replica.state, name)) return;
  refuseUncheckedData(plan.services, 'Skep retries automatically');
  const found = await judge(looking, request, read, plan);
  if (found.state === 'waiting' || found.state === 'refused') return void (await conclude(looking, found));
  await takeOverValues(context, call, read.spec, plan);
  const stale = { staleVolumes: staleVolumesOf(context, spec) };
  if (found.state === 'applied')
    return void (await conclude(
      looking,
      { ...found, revision: plan.revision },
      { ...stale, ...baselineNow(looking) },
    ));
  const tried = needsRehearsal(follow, plan) ? await rehearse(looking, spec, `${digest} ${plan.basis}`) : {};
  if (tried.state !== undefined) return void (await conclude(looking, { ...found, ...tried }));
  // Store the state first, so the next leader knows which commit was attempted.
  const revision = await conclude(looking, { ...found, ...tried, revision: (plan.revision ?? 0) + 1 }, stale);
  if (revision === undefined) return;
  const approved = approval?.digest === digest ? ` (approved by ${personOf(approval.by)})` : '';
  const body = {
    ...applyRequestOf(spec),
    basis: plan.basis,
    message: `${shortCommit(commit)} ${subject}${approved}`,
  };
  // The guard stops the deployment if it is paused in the meantime.
  const guarded = { ...call, guards: [{ key: followKey(name), revision }] };
  await applyCommit(context, name, body, asUserOf(name, guarded), commit);
}
