/** Follows a request: from the name over the edge hosts and the certificate to the instances. */
import { type Route, routeName } from '../../model/route.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import type { EdgeView, RouteView } from '../core/edge-routes.ts';
import { hostsText, settingsOf, targetsText } from '../core/route-text.ts';
import type { TraceStep } from '../core/service-shapes.ts';
import { traceInstances } from '../handlers/services.ts';
import { isLiving, served } from './list.ts';
import { noSuchRoute, parseVisit, routeFor } from './name.ts';
import { edgeView, routeViewer } from './view.ts';

export const traceRoute: Handler<'traceRoute'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const visit = parseVisit(query.name);
  const record = routeFor(state, visit);
  if (record === undefined) throw noSuchRoute(state, routeName(visit));
  const reports = context.dispatcher.edge?.reports();
  const [route, edge] = [routeViewer(state, reports)(record), edgeView(state, reports)];
  const leads = [`the route ${route.name} leads to ${targetsText(route)}`, ...settingsOf(route)].join('; ');
  const steps = await Promise.all([
    Promise.resolve([...edgeSteps(edge), { ok: true, text: leads }]),
    ...record.targets
      .filter(({ weight }) => weight > 0)
      .map((target) => targetSteps(context, record, target, call)),
  ]);
  return { route, steps: [...steps.flat(), ...errorSteps(route)] };
};

function edgeSteps({ hosts, problem }: EdgeView): TraceStep[] {
  if (problem !== undefined) return [{ ok: false, text: problem }];
  return hosts.map((host) =>
    host.problem === undefined
      ? { ok: true, text: `edge host ${hostsText([host])} has the route` }
      : {
          ok: false,
          text: `edge host ${host.cellId}: ${host.problem}`,
          hint: 'run on that host: skep doctor',
        },
  );
}

async function targetSteps(
  context: ApiContext,
  route: Route,
  target: Route['targets'][number],
  { signal }: Call,
): Promise<TraceStep[]> {
  const { state } = context.replica;
  const { guid, port } = target;
  const lrp = state.desired.get(guid)?.value;
  if (lrp === undefined || !isLiving(state, guid)) {
    const ok = !served(state, route).targets.includes(target);
    const text = `${guid} was removed${ok ? ', so the others get its share' : ''}`;
    return [{ ok, text, hint: `run it again, or: skep route set ${routeName(route)} LRP` }];
  }
  if (lrp.instances === 0 && lrp.everyCell !== true)
    return [{ ok: false, text: `${guid} is stopped`, hint: `skep scale ${guid} 1` }];
  return await traceInstances(context, lrp, port, signal);
}

const errorSteps = ({ targets }: RouteView): TraceStep[] =>
  targets.flatMap(({ guid, traffic }) => {
    if (!traffic?.errorRate) return [];
    const percent = Math.min(100, Math.ceil((100 * traffic.errorRate) / traffic.rate));
    return {
      ok: false,
      text: `${percent}% of the last requests to ${guid} failed`,
      hint: `skep logs ${guid}`,
    };
  });
