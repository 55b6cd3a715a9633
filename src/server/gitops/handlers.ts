/** API handlers to configure, inspect and control Git deployments. The leader loop does the deploying. */
import { seesValues } from '../../api/access.ts';
import { isSameServer, parseGitUrl } from '../../api/gitops/git-url.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { type Follow, followsMax, shortCommit } from '../../model/follow.ts';
import { sourceText } from '../../wording/gitops/follow-text.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { followKey, followLine, loginKey, notFollowed, pauseFollowing } from '../records/gitops.ts';
import { sealedPut } from '../records/sealed.ts';
import { refuseWithoutAddresses } from '../rehearsals/plan.ts';
import { readCertificates } from '../routes/https/chain.ts';
import { decodeRecord, latestState, put, write } from '../write.ts';
import { followView } from './core/view.ts';
import { digestOf, findingLines, loginOf, planOf, requestOf, type SealedLogin, sourceOf } from './read.ts';
import { withPersonalValues } from './values.ts';

const viewOf = ({ replica }: ApiContext, follow: Follow, { caller }: Call) =>
  followView(replica.state, follow, seesValues(caller));

const listFollows: Handler<'listFollows'> = async (context, _input, call) => {
  const { follows } = await currentState(context, call.signal);
  const rows = [...follows.values()].map(({ value }) => viewOf(context, value, call));
  return { rows: rows.sort((a, b) => (a.name < b.name ? -1 : 1)) };
};

const wrong = (field: string, message: string, hint: string): SkepError =>
  new SkepError('InvalidRequest', message, { field, hint });

const scanGitHost: Handler<'scanGitHost'> = async (context, { body: { url } }, { signal }) => {
  if (parseGitUrl(url).kind !== 'ssh')
    throw wrong('url', 'host keys apply only to SSH URLs', 'use git@HOST:PATH');
  return { keys: await context.git.hostKeysOf(url, signal) };
};

/** @param before the existing record, if it is for the same Git server */
async function accessOf(
  context: ApiContext,
  { params: { name }, body }: HandlerInput<'setFollow'>,
  before: Follow | undefined,
  signal: AbortSignal,
): Promise<{ shown: Pick<Follow, 'login' | 'publicKey' | 'hostKeys' | 'ca'>; sealed: SealedLogin }> {
  const { url } = body;
  const kept = before && (await loginOf(context, before, signal));
  if (parseGitUrl(url).kind === 'https') {
    if (body.key ?? body.hostKeys)
      throw wrong('key', 'SSH keys cannot be used with an HTTPS URL', 'use --token-stdin');
    const user = body.token?.user ?? kept?.token?.user ?? 'git';
    const token = body.token ? { user, value: body.token.value } : kept?.token;
    const ca = body.ca === undefined ? before?.ca : readCertificates(body.ca, 'CA').join('');
    return { shown: { login: token ? 'token' : 'none', hostKeys: [], ca }, sealed: { url, token } };
  }
  if (body.token ?? body.ca)
    throw wrong('token', 'a token or CA cannot be used with an SSH URL', 'remove these options');
  const hostKeys = body.hostKeys ?? before?.hostKeys;
  if (hostKeys === undefined)
    throw wrong(
      'hostKeys',
      "the Git server's host keys are required",
      "'skep app follow' fetches the host keys automatically",
    );
  const { key, publicKey } = await context.git.keyPair(body.key ?? kept?.key, `skep-${name}`, signal);
  return { shown: { login: 'key', publicKey, hostKeys }, sealed: { url, key } };
}

/** The fields set by a user's request to compare the latest commit with the running application. */
const ordered = ({ rng, replica }: ApiContext) => ({
  turn: randomName(rng),
  isDue: true,
  restoredAt: replica.state.restored?.value.at ?? 0,
  paused: undefined,
  failure: undefined,
});

const setFollow: Handler<'setFollow'> = async (context, input, call) => {
  const { name } = input.params;
  const { key: _key, token: _token, hostKeys: _hostKeys, ca: _ca, ...settings } = input.body;
  parseGitUrl(settings.url);
  const state = await latestState(context, call.signal);
  if (settings.rehearse) refuseWithoutAddresses(state);
  const before = state.follows.get(name)?.value;
  const same = before && isSameServer(before.url, settings.url) ? before : undefined;
  const { shown, sealed } = await accessOf(context, input, same, call.signal);
  const login = await sealedPut(context, loginKey(name), JSON.stringify(sealed), call.signal);
  const { revision, result } = await write(
    context,
    call,
    [followKey(name), { unique: 'follows' }],
    ([record]) => {
      const stored = decodeRecord('follow', record);
      if (stored === undefined && state.follows.size >= followsMax)
        throw wrong(
          'name',
          `a cluster can track at most ${followsMax} repositories`,
          'stop tracking another repository first: skep app unfollow NAME',
        );
      // Keep the commit state only for the same branch, since another branch's commits need not descend from it.
      const { head, current, isTag } =
        stored?.url === settings.url && stored.branch === settings.branch ? stored : ({} as Partial<Follow>);
      const author = { at: context.clock.now(), by: call.actor };
      const follow: Follow = {
        v: 1,
        name,
        ...settings,
        ...shown,
        ...author,
        ...ordered(context),
        head,
        current,
        isTag,
        baseline: stored?.baseline,
        staleVolumes: stored?.staleVolumes,
      };
      const line = followLine(context, call, name, `now tracking ${sourceText(follow)}`);
      return { puts: [put(followKey(name), follow), login, line], result: follow };
    },
  );
  return { revision, follow: viewOf(context, result, call) };
};

async function changeFollow(
  context: ApiContext,
  call: Call,
  name: string,
  message: string,
  change: (follow: Follow) => Follow,
) {
  const { revision, result } = await write(context, call, [followKey(name)], ([record]) => {
    const follow = decodeRecord('follow', record);
    if (follow === undefined) throw notFollowed(name);
    const next = change(follow);
    return { puts: [put(followKey(name), next), followLine(context, call, name, message)], result: next };
  });
  return { revision, follow: viewOf(context, result, call) };
}

function refusePaused({ name, paused }: Follow): void {
  if (paused === undefined) return;
  throw new SkepError('InvalidStateTransition', `Git deployments for ${name} are paused`, {
    hint: `skep app resume ${name}`,
  });
}

/** Returns the digest of the commit awaiting approval. */
function waitingDigest(follow: Follow): string {
  const { name, head } = follow;
  refusePaused(follow);
  if (head?.state === 'waiting' && head.digest !== undefined) return head.digest;
  throw new SkepError('InvalidStateTransition', `${name} has no commit awaiting approval`, {
    hint: `skep app status ${name}`,
  });
}

const movedOn = (name: string): SkepError =>
  new SkepError('InvalidStateTransition', `the branch has a newer commit for ${name}`, {
    hint: `fetch the latest commit first: skep app sync ${name}`,
  });

async function existing(context: ApiContext, name: string, signal: AbortSignal): Promise<Follow> {
  const follow = (await latestState(context, signal)).follows.get(name)?.value;
  if (follow === undefined) throw notFollowed(name);
  return follow;
}

const planFollow: Handler<'planFollow'> = async (context, { params: { name } }, call) => {
  const { signal } = call;
  const follow = await existing(context, name, signal);
  const digest = waitingDigest(follow);
  const [source, request] = [
    await sourceOf(context, follow, signal),
    await requestOf(context, follow, signal),
  ];
  const read = await context.git.read(source, request, undefined, signal);
  if (read.spec === undefined || digestOf(read.spec) !== digest) throw movedOn(name);
  const plan = await planOf(context, name, await withPersonalValues(context, read.spec, signal), call);
  return { commit: follow.head?.commit ?? read.commit, plan, details: findingLines(read) };
};

const approveFollow: Handler<'approveFollow'> = (
  context,
  { params: { name }, body: { commit, basis } },
  call,
) =>
  changeFollow(context, call, name, `approved commit ${shortCommit(commit)}`, (follow) => {
    const digest = waitingDigest(follow);
    if (follow.head?.commit !== commit) throw movedOn(name);
    return { ...follow, ...ordered(context), approval: { digest, basis, by: call.actor } };
  });

const steerFollow: Handler<'steerFollow'> = async (context, { params: { name }, body: { order } }, call) => {
  await existing(context, name, call.signal);
  if (order === 'pause') {
    await pauseFollowing(context, call, name, 'asked');
    const follow = viewOf(context, await existing(context, name, call.signal), call);
    return { revision: context.replica.state.revision, follow };
  }
  const message = order === 'sync' ? 'requested the latest commit' : 'Git deployments resumed';
  return await changeFollow(context, call, name, message, (follow) => {
    if (order === 'sync') refusePaused(follow);
    return { ...follow, ...ordered(context) };
  });
};

const removeFollow: Handler<'removeFollow'> = async (context, { params: { name } }, call) => {
  const { revision } = await write(context, call, [followKey(name)], ([record]) => {
    if (record === undefined) throw notFollowed(name);
    const puts = [followLine(context, call, name, 'no longer tracking a repository')];
    return { puts, deletes: [followKey(name), loginKey(name)], result: undefined };
  });
  return { revision };
};

export const followHandlers = {
  listFollows,
  scanGitHost,
  setFollow,
  planFollow,
  approveFollow,
  steerFollow,
  removeFollow,
};
