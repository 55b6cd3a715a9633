/** Adds, lists, tests and removes sinks. */
import { isDeepStrictEqual } from 'node:util';
import type { SinkView } from '../../api/log-sinks/sink-routes.ts';
import { parseSinkUrl } from '../../api/log-sinks/sink-url.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { type Sink, sinksMax } from '../../model/sink.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { linesText } from '../../wording/log-sinks/sink-text.ts';
import { isApplication } from '../alerts/mutes.ts';
import { askCells, toEach } from '../ask-cell.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { sealedPut } from '../records/sealed.ts';
import { readCertificates } from '../routes/https/chain.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { shownSink, sinksOf, sinkViews } from './core/views.ts';
import { knownTarget, sealedText, sinkKey, targetKey, targetOf } from './targets.ts';

type NewSink = HandlerInput<'addSink'>['body'];

/** Longer than the cell's own 10 s test timeout. */
const testDeadlineMs = 15_000;

const notFound = (name: string): SkepError =>
  new SkepError('ResourceNotFound', `sink "${name}" not found`, { hint: 'to list sinks: skep sink ls' });

const auditEvents = (context: ApiContext, call: Call, subject: string, message: string) => [
  putEvent(context, call, { type: 'sink.changed', subject, message }),
];

export const sinksSeen = ({ dispatcher }: Pick<ApiContext, 'dispatcher'>, state: ClusterState): SinkView[] =>
  sinkViews(state, (cellId) => dispatcher.sinkReport(cellId));

const listSinks: Handler<'listSinks'> = async (context, _input, call) => ({
  sinks: sinksSeen(context, await currentState(context, call.signal)),
});

/** Rejects a duplicate sink, so that rerunning the command does not send every line twice. */
async function refuseTwin(context: ApiContext, state: ClusterState, body: NewSink, { signal }: Call) {
  for (const { name, applications } of sinksOf(state).filter((one) => one.name !== body.name)) {
    const { url, tenant } = (await knownTarget(context, name, signal)) ?? {};
    if (isDeepStrictEqual([url, tenant, applications], [body.url, body.tenant, body.applications])) {
      throw new SkepError('ResourceExists', `sink ${name} already sends these logs to this URL`, {
        hint: `to update that sink, add: --name ${name} --replace`,
      });
    }
  }
}

function nameOf({ sinks }: ClusterState, { name, replace }: NewSink, kind: string): string {
  if (name === undefined && replace) {
    throw new SkepError('InvalidRequest', 'specify the sink to replace', {
      field: 'name',
      hint: 'add --name NAME',
    });
  }
  if (name !== undefined && !replace && sinks.has(name)) {
    throw new SkepError('ResourceExists', `sink ${name} already exists`, {
      hint: 'to update the existing sink, add --replace',
    });
  }
  let free = kind;
  for (let number = 2; sinks.has(free); number++) free = `${kind}-${number}`;
  return name ?? free;
}

const addSink: Handler<'addSink'> = async (context, { body }, call) => {
  const { url, tenant, applications } = body;
  const { kind, shown } = parseSinkUrl(url, body);
  const ca = body.ca === undefined ? undefined : readCertificates(body.ca, 'CA').join('');
  const state = await latestState(context, call.signal);
  const name = nameOf(state, body, kind);
  await refuseTwin(context, state, body, call);
  const before = state.sinks.get(name)?.value;
  const { id = randomName(context.rng), addedAt = context.clock.now() } = before ?? {};
  const version = (before?.version ?? 0) + 1;
  const sink: Sink = { v: 1, name, id, version, kind, shown, applications, addedAt, addedBy: call.actor };
  const text = sealedText({ id, version, url, tenant, ca });
  const sealed = await sealedPut(context, targetKey(name), text, call.signal);
  const { revision } = await write(context, call, [sinkKey(name), { unique: 'sinks' }], ([record]) => {
    if (!isDeepStrictEqual(decodeRecord('sink', record), before)) {
      const hint = "check the sink with 'skep sink ls', then try again";
      throw new SkepError('ResourceConflict', `sink ${name} was just changed by someone else`, { hint });
    }
    if (before === undefined && context.replica.state.sinks.size >= sinksMax) {
      const hint = 'remove a log sink first: skep sink rm NAME';
      throw new SkepError('InvalidRequest', `a cluster can have at most ${sinksMax} sinks`, { hint });
    }
    const message = `${before ? 'replaced' : 'added'} the sink ${shown} for ${linesText(applications)}`;
    return {
      puts: [put(sinkKey(name), sink), sealed, ...auditEvents(context, call, name, message)],
      result: undefined,
    };
  });
  const notes = applications.flatMap((one) =>
    isApplication(state, one) ? [] : `application ${one} does not exist yet`,
  );
  return { revision, sink: shownSink(sink), notes };
};

const testSink: Handler<'testSink'> = async (context, { params: { name } }, call) => {
  const state = await latestState(context, call.signal);
  const sink = state.sinks.get(name)?.value;
  if (sink === undefined) throw notFound(name);
  const target = await targetOf(context, sink, call.signal);
  const questions = toEach(state.cells.keys(), {
    target,
    text: `test message for log sink ${name}, sent by ${call.actor}`,
  });
  const { answers, silent } = await askCells(context, 'sinkTest', questions, call.signal, testDeadlineMs);
  const cells = [
    ...answers.map(({ cellId, answer }) => ({ cellId, ...answer })),
    ...silent.map(({ cellId, why }) => ({ cellId, failure: `no result from the host: ${why}` })),
  ].sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
  const arrived = cells.filter(({ failure }) => failure === undefined).length;
  const message = `tested the sink: succeeded on ${arrived} of ${cells.length} hosts`;
  await write(context, call, [], () => ({
    puts: auditEvents(context, call, name, message),
    result: undefined,
  }));
  return { name, cells };
};

const removeSink: Handler<'removeSink'> = async (context, { params: { name } }, call) => {
  const { revision } = await write(context, call, [sinkKey(name)], ([record]) => {
    if (record === undefined) throw notFound(name);
    const puts = auditEvents(context, call, name, 'removed the sink');
    return { puts, deletes: [sinkKey(name), targetKey(name)], result: undefined };
  });
  return { revision };
};

export const sinkHandlers = { listSinks, addSink, testSink, removeSink };
