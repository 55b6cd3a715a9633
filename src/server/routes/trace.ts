/** Traces a request through DNS, the edge hosts and the certificate to the instances. */

import type { TraceStep } from '../../api/networking/service-shapes.ts';
import { certificateText } from '../../api/routes/certificate-view.ts';
import type { EdgeView, RouteView } from '../../api/routes/edge-routes.ts';
import { messageOf } from '../../base/core/errors.ts';
import { ipAddress } from '../../model/ip.ts';
import { type Route, routeName } from '../../model/route.ts';
import { routeWithoutValues } from '../../rules/hidden-values.ts';
import { httpsSettingsOf } from '../../store/core/route-certificates.ts';
import { hostsText, settingsOf, targetsText } from '../../wording/routes/route-text.ts';
import { asleepWords, isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { traceInstances } from '../networking/handlers.ts';
import { outageHeadline } from '../outages/outage.ts';
import { tryRoute } from '../ports/try-ports.ts';
import { isLiving, served } from './list.ts';
import { noSuchRoute, parseVisit, routeFor } from './name.ts';
import { edgeView, loginProblem, routeViewer } from './view.ts';

const traceRoute: Handler<'traceRoute'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const visit = parseVisit(query.name);
  const record = routeFor(state, visit);
  if (record === undefined) throw noSuchRoute(state, routeName(visit));
  const reports = context.dispatcher.edge.reports();
  const [route, edge] = [
    routeViewer(state, context.clock.now(), reports, context.monitor)(record),
    edgeView(state, reports),
  ];
  const domains = record.targets.map(({ guid }) => state.desired.get(guid)?.value.domain);
  const outage =
    route.problem && domains.map((domain) => outageHeadline(context, state, domain)).find(Boolean);
  const leads = [
    `${route.name} routes to ${targetsText(route)}`,
    ...settingsOf(routeWithoutValues(route)),
  ].join('; ');
  const steps = await Promise.all([
    nameSteps(context, visit.host?.replace('*', 'any'), edge, record),
    Promise.resolve(edgeSteps(edge)),
    query.tryPorts ? tryRoute(context, record, call.signal) : Promise.resolve([]),
    Promise.resolve([...certificateSteps(route, context.clock.now()), { ok: true, text: leads }]),
    loginSteps(context, record, call),
    ...record.targets
      .filter(({ weight }) => weight > 0)
      .map((target) => targetSteps(context, record, target, call)),
  ]);
  // If the forward auth service is down, no request reaches the instances.
  const errors = loginProblem(state, record) === undefined ? errorSteps(route) : [];
  return { route, steps: [...(outage ? [{ ok: false, text: outage }] : []), ...steps.flat(), ...errors] };
};

const onlyDns =
  'The server resolves names through DNS, as a CA does, so it does not see entries in your /etc/hosts';

async function nameSteps(
  { addressesOf, replica: { state } }: ApiContext,
  host: string | undefined,
  { hosts, proxyFrom }: EdgeView,
  { trustedProxies }: Route,
): Promise<TraceStep[]> {
  if (host === undefined || hosts.length === 0) return [];
  const moving = state.edge.addresses?.value.all.map(({ address }) => address) ?? [];
  const own = hosts.flatMap(({ address }) => address ?? []);
  const hint = `point it to ${(moving.length > 0 ? moving : own).join(', ') || 'an edge host'}`;
  let found: string[];
  try {
    found = ipAddress(host) === undefined ? await addressesOf(host) : [host];
  } catch (error) {
    return [{ ok: false, text: messageOf(error), hint: onlyDns }];
  }
  if (found.length === 0)
    return [{ ok: false, text: `no DNS record found for ${host}`, hint: `${hint}. ${onlyDns}` }];
  const known = [...moving, ...own, ...httpsSettingsOf(state).natAddresses];
  const other = found.find((address) => !known.includes(address));
  if (other === undefined) return [{ ok: true, text: `${host} points to ${found.join(', ')}` }];
  if (trustedProxies !== undefined)
    return [{ ok: true, text: `${host} points to ${other}, assumed to be your proxy or CDN` }];
  if (proxyFrom.length > 0)
    return [{ ok: true, text: `${host} points to ${other}, assumed to be your load balancer` }];
  const text = `${host} points to ${other}, which is not a known edge host`;
  return [
    {
      ok: false,
      text,
      hint: `${hint}. If that address forwards to an edge host: skep https set --nat-address ${other}`,
    },
  ];
}

function certificateSteps({ certificate }: RouteView, now: number): TraceStep[] {
  if (certificate === undefined) return [];
  const ok = certificate.state === 'valid' || certificate.state === 'expiring';
  const signer = certificate.source === 'internal' ? " from Skep's internal CA" : '';
  return [{ ok, text: `the certificate${signer} ${certificateText(certificate, now)}` }];
}

function edgeSteps({ hosts, problem }: EdgeView): TraceStep[] {
  if (problem !== undefined) return [{ ok: false, text: problem }];
  return hosts.map((host) =>
    host.problem === undefined
      ? { ok: true, text: `edge host ${hostsText([host])} has loaded the route` }
      : {
          ok: false,
          text: `edge host ${host.cellId}: ${host.problem}`,
          hint: 'on that host, run: skep doctor',
        },
  );
}

async function loginSteps(context: ApiContext, route: Route, { signal }: Call): Promise<TraceStep[]> {
  if (route.forwardAuth === undefined) return [];
  const { state } = context.replica;
  const { guid, port } = route.forwardAuth;
  const [lrp, problem] = [state.desired.get(guid)?.value, loginProblem(state, route)];
  if (lrp === undefined || problem !== undefined) {
    const hint = isLiving(state, guid)
      ? `skep why ${guid}`
      : `start the auth service, or choose another one: skep route set ${routeName(route)} --forward-auth SERVICE/PATH`;
    return [{ ok: false, text: problem ?? '', hint }];
  }
  const steps = await traceInstances(context, lrp, port, signal);
  return steps.map((step) => ({ ...step, text: `forward auth service ${guid}: ${step.text}` }));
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
    const text = `${guid} was removed${ok ? ', so its traffic goes to the other services' : ''}`;
    return [
      {
        ok,
        text,
        hint: `recreate the service, or point the route to another one: skep route set ${routeName(route)} SERVICE`,
      },
    ];
  }
  if (isAsleep(lrp)) return [{ ok: true, text: `${guid}: ${asleepWords}` }];
  if (lrp.instances === 0 && lrp.everyCell !== true)
    return [{ ok: false, text: `${guid} is stopped`, hint: `skep scale ${guid} 1` }];
  const steps = await traceInstances(context, lrp, port, signal);
  return steps.map((step) =>
    step.text.startsWith(guid) ? step : { ...step, text: `${guid}: ${step.text}` },
  );
}

const errorSteps = ({ targets, http2, protocol }: RouteView): TraceStep[] =>
  targets.flatMap(({ guid, traffic }) => {
    if (!traffic?.errorRate) return [];
    const percent = Math.min(100, Math.ceil((100 * traffic.errorRate) / traffic.rate));
    const otherVersion = http2
      ? 'If the service only supports HTTP/1.1, set --no-http2 on the route'
      : 'If the service only supports HTTP/2 (for example, gRPC), set --http2 on the route';
    return {
      ok: false,
      text: `${percent}% of recent requests to ${guid} failed`,
      hint: protocol === 'http' ? `skep logs ${guid}. ${otherVersion}` : `skep logs ${guid}`,
    };
  });

export const traceHandlers = { traceRoute };
