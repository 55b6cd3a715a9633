/** Adds, lists, tests and removes alert channels. */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { parseChannelUrl } from '../../api/alerts/channel-url.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { type AlertChannel, channelsMax } from '../../model/alert.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { serverHealth } from '../quorum/server-health.ts';
import { sealedPut } from '../records/sealed.ts';
import { readCertificates } from '../routes/https/chain.ts';
import { decodeRecord, latestState, put, write } from '../write.ts';
import { type AlertTarget, SendError } from './channels/sender.ts';
import { withHealth } from './core/health.ts';
import { ownMessage } from './core/messages.ts';
import { lookAt } from './look.ts';
import { auditEvents, isApplication, muteHandlers } from './mutes.ts';
import {
  alertStateIn,
  alertStateKey,
  alertStateOf,
  channelKey,
  channelsOf,
  mutesOf,
  readTarget,
  targetKey,
} from './records.ts';
import { channelView, firingViews } from './view.ts';

type NewChannel = HandlerInput<'addAlertChannel'>['body'];

const notFound = (name: string): SkepError =>
  new SkepError('ResourceNotFound', `channel "${name}" not found`, {
    hint: 'to list channels: skep alert ls',
  });

const listAlerts: Handler<'listAlerts'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const [alerts, channels, mutes] = [
    alertStateOf(state),
    channelsOf(state),
    mutesOf(state, context.clock.now()),
  ];
  const health = alerts.alerts.every(({ isOver }) => isOver)
    ? undefined
    : await serverHealth(context, state, call.signal);
  const seen = health && lookAt(context, state, health, context.clock.now());
  return {
    channels: channels.map((channel) => channelView(channel, alerts)),
    firing: seen === undefined ? [] : firingViews(alerts, channels, mutes, seen),
    mutes,
  };
};

/** Returns undefined if this server cannot decrypt the target. */
const knownTarget = (context: ApiContext, name: string, { signal }: Call) =>
  readTarget(context, name, signal).catch((error: unknown) => {
    if (error instanceof SendError) return undefined;
    throw error;
  });

/** Finds another channel with the same URL, recipients and applications. */
async function twinOf(context: ApiContext, state: ClusterState, body: NewChannel, call: Call) {
  for (const { name, applications } of channelsOf(state).filter((one) => one.name !== body.name)) {
    const { url, to } = (await knownTarget(context, name, call)) ?? {};
    if (isDeepStrictEqual([url, to ?? [], applications], [body.url, body.to ?? [], body.applications]))
      return name;
  }
  return undefined;
}

/** Picks an unused name. Rejects duplicates, so running the command twice does not double every message. */
function freeName(state: ClusterState, kind: string, twin: string | undefined): string {
  if (twin !== undefined) {
    throw new SkepError('ResourceExists', `channel ${twin} already uses this URL`, {
      hint: `to update that channel, add: --name ${twin} --replace`,
    });
  }
  let name = kind;
  for (let number = 2; state.alertChannels.has(name); number++) name = `${kind}-${number}`;
  return name;
}

function checkedAddress(body: NewChannel) {
  const address = parseChannelUrl(body.url, body);
  if (address.kind === 'heartbeat' && (body.applications.length > 0 || body.severity === 'error')) {
    const hint = 'remove --app and --severity';
    throw new SkepError(
      'InvalidRequest',
      'a heartbeat channel does not receive alerts, so alert filters do not apply to it',
      {
        hint,
      },
    );
  }
  if (body.replace && body.name === undefined) {
    throw new SkepError('InvalidRequest', 'specify the channel to replace', {
      field: 'name',
      hint: 'add --name NAME',
    });
  }
  return address;
}

const addAlertChannel: Handler<'addAlertChannel'> = async (context, { body }, call) => {
  const { kind, shown } = checkedAddress(body);
  const { url, to, from, applications, severity, logLines } = body;
  const ca = body.ca === undefined ? undefined : readCertificates(body.ca, 'CA').join('');
  const state = await latestState(context, call.signal);
  const twin = await twinOf(context, state, body, call);
  const name = body.name ?? freeName(state, kind, twin);
  const keptKey = body.replace ? (await knownTarget(context, name, call))?.signingKey : undefined;
  const signingKey =
    kind === 'webhook' ? (keptKey ?? `whsec_${randomBytes(32).toString('base64')}`) : undefined;
  const target: AlertTarget = { kind, url, to, from, ca, signingKey };
  const sealed = await sealedPut(context, targetKey(name), JSON.stringify(target), call.signal);
  const keys = [channelKey(name), alertStateKey, { unique: 'alert channels' }];
  const { revision, result } = await write(context, call, keys, ([record, stateRecord]) => {
    if (record !== undefined && !body.replace) {
      throw new SkepError('ResourceExists', `channel ${name} already exists`, {
        hint: 'to update the existing channel, add --replace',
      });
    }
    if (record === undefined && context.replica.state.alertChannels.size >= channelsMax) {
      const hint = 'remove a channel first: skep alert rm NAME';
      throw new SkepError('InvalidRequest', `a cluster can have at most ${channelsMax} channels`, { hint });
    }
    const id = decodeRecord('alertChannel', record)?.id ?? randomName(context.rng);
    const added = { addedAt: context.clock.now(), addedBy: call.actor };
    const channel: AlertChannel = { v: 1, name, id, kind, shown, applications, severity, logLines, ...added };
    const before = alertStateIn(stateRecord);
    const { [id]: _old, ...health } = before.health;
    const alerts = { ...before, health };
    const message = `${record === undefined ? 'added' : 'replaced'} the ${kind} channel ${shown}`;
    const puts = [put(channelKey(name), channel), put(alertStateKey, alerts), sealed];
    return {
      puts: [...puts, ...auditEvents(context, call, name, message)],
      result: channelView(channel, alerts),
    };
  });
  const notes = applications.flatMap((one) =>
    isApplication(state, one) ? [] : `application ${one} does not exist yet`,
  );
  if (twin !== undefined)
    notes.push(`channel ${twin} has the same URL, so you may receive duplicate messages`);
  return { revision, channel: result, ...(signingKey !== keptKey && signingKey && { signingKey }), notes };
};

const testAlertChannel: Handler<'testAlertChannel'> = async (context, { params: { name } }, call) => {
  const { alertSender, clock, server } = context;
  const channel = (await latestState(context, call.signal)).alertChannels.get(name);
  if (channel === undefined) throw notFound(name);
  const text = `This is a test of channel ${name}, sent by ${call.actor}. No action is needed.`;
  const message = ownMessage({ ...context, now: clock.now() }, randomName(context.rng), text);
  const began = clock.monotonic();
  let failure: string | undefined;
  try {
    await alertSender.send(await readTarget(context, name, call.signal), message, call.signal);
  } catch (error) {
    if (!(error instanceof SendError)) throw error;
    failure = error.message;
  }
  const tookMs = Math.round(clock.monotonic() - began);
  await write(context, call, [channelKey(name), alertStateKey], ([record, stateRecord]) => {
    const events = auditEvents(
      context,
      call,
      name,
      failure ? `tested the channel: ${failure}` : 'tested the channel',
    );
    // Do not record the result if the channel was replaced during the test.
    if (record?.revision !== channel.revision) return { puts: events, result: undefined };
    const next = withHealth(alertStateIn(stateRecord), channel.value, clock.now(), failure);
    return { puts: [put(alertStateKey, next), ...events], result: undefined };
  });
  return { name, server, tookMs, ...(failure !== undefined && { failure }) };
};

const removeAlertChannel: Handler<'removeAlertChannel'> = async (context, { params: { name } }, call) => {
  const { revision } = await write(
    context,
    call,
    [channelKey(name), { unique: 'alert channels' }],
    ([record]) => {
      if (record === undefined) throw notFound(name);
      // Clear the alert state with the last channel, because the loop that resolves alerts stops.
      const isLast = channelsOf(context.replica.state).every((channel) => channel.name === name);
      return {
        puts: auditEvents(context, call, name, 'removed the channel'),
        deletes: [channelKey(name), targetKey(name), ...(isLast ? [alertStateKey] : [])],
        result: undefined,
      };
    },
  );
  return { revision };
};

export const alertHandlers = {
  listAlerts,
  addAlertChannel,
  testAlertChannel,
  removeAlertChannel,
  ...muteHandlers,
};
