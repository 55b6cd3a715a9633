/** The `forwardauth` middleware. Any difference that could admit a client that Traefik would deny stops the plan. */
import { didYouMean } from '../../base/core/words.ts';
import { withPort } from '../../model/address.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { forwardAuthSchema } from '../../model/route.ts';
import type { Project } from '../read/project.ts';
import type { Apply } from './effects.ts';
import { besides, find, isTrue, listOf, type Settings, valueOf } from './settings.ts';

const addressForm = /^http:\/\/(?:tasks\.)?([\w.-]+)(?::(\d+))?(\/.*|\?.*)?$/i;

/** The LRP of the service that has this name in Docker's DNS. */
function lrpCalled(host: string, { name: application, services, networks }: Project, onlyShared: boolean) {
  const found = Object.entries(services).filter(([name, service]) => {
    const joined = Object.entries(service.networks ?? {}).filter(
      ([key]) => !onlyShared || networks?.[key]?.external,
    );
    const aliases = joined.flatMap(([, one]) => one?.aliases ?? []);
    const names = [name, lrpNameOf(application, name), service.container_name, service.hostname, ...aliases];
    return (
      (!onlyShared || joined.length > 0) && names.some((one) => one?.toLowerCase() === host.toLowerCase())
    );
  });
  const [name] = found.find(([one]) => one === host) ?? found[0] ?? [];
  return name === undefined ? undefined : lrpNameOf(application, name);
}

/**
 * Rewrites the auth address to use the LRP name, which also resolves for other applications that use the stored
 * middleware.
 */
export const withLoginLrp = (middleware: Settings, project: Project): Settings =>
  middleware.map((one) => {
    const [, host, port, rest = ''] =
      (one.key === 'forwardauth.address' && addressForm.exec(one.value)) || [];
    const guid = host && lrpCalled(host, project, false);
    return guid ? { ...one, value: `http://${withPort(guid, port ?? 80)}${rest}` } : one;
  });

/**
 * Supported settings. Routes always send the client's details to the auth service and pass `Location` through
 * unchanged.
 */
const honoured = /^(address|authresponseheaders(\[\d+\])?|trustforwardheader|preservelocationheader)$/;

const leftOut: readonly (readonly [RegExp, string])[] = [
  [
    /^authrequestheaders/,
    'This setting is ignored: Skep sends all request headers to the forward auth service.',
  ],
  [
    /^addauthcookiestoresponse/,
    'Cookies from the forward auth service are sent to clients only when access is denied.',
  ],
  [
    /^authsigninurl$/,
    'When the forward auth service denies a request, its response is sent to the client unchanged. Configure the redirect in that service.',
  ],
  [
    /^max(response)?bodysize$/,
    'The size limit for forward auth responses is not configurable. Remove this setting.',
  ],
  [/^(headerfield$|tls\.)/, 'This setting has no effect on Skep routes. Remove it.'],
];

export const forwardAuth: Apply = (settings, effects, at, project) => {
  for (const one of besides(settings, honoured)) {
    const [, instead] = leftOut.find(([pattern]) => pattern.test(one.key)) ?? [];
    if (instead !== undefined) at(one).warn(instead);
    else if (find(settings, 'address') === undefined && didYouMean(one.key, ['address']))
      return at(one).refuse(`Skep routes do not support ${one.written}: did you mean "address"?`);
    else if (one.key === 'authresponseheadersregex')
      at(one).refuse(
        'Skep routes do not support matching forward auth headers by regular expression. List the header names in authResponseHeaders.',
      );
    else
      at(one).refuse(
        `Skep routes do not support ${one.written}. Remove it only if authentication does not depend on it.`,
      );
  }
  const address = find(settings, 'address');
  const voice = at(address);
  if (effects.fields.forwardAuth !== undefined)
    voice.refuse('A route supports one forward auth service, but this router has two. Remove one.');
  if (effects.pathSteps.length > 0)
    voice.refuse(
      "Skep runs forward auth before rewriting the path, so the auth service sees a different path than with Traefik. Check the auth service's rules, and list this middleware first.",
    );
  if ([...effects.requestHeaders.keys()].some((name) => name !== 'x-forwarded-proto'))
    voice.warn('Skep routes run forward auth before modifying headers. List this middleware first.');
  // An older release stored no address.
  if (address?.value === '' && address.location === undefined)
    return voice.refuse(
      "The forward auth address is not stored in the cluster. Run 'skep up' again for the stack that defines this middleware.",
    );
  if (/^\w+:\/\/[^/]*@/.test(address?.value ?? ''))
    return voice.refuse(
      'Skep routes do not send credentials to the forward auth service. Remove them from the address.',
    );
  const [, host = '', port = 80, rest = ''] = addressForm.exec(address?.value ?? '') ?? [];
  // A name from another stack resolves to one of this stack's services only if Traefik could reach that service.
  const own = lrpCalled(host, project, address?.location === undefined);
  const headers = listOf(settings, 'authresponseheaders');
  const { data, error } = forwardAuthSchema.safeParse({
    guid: own ?? host,
    port: Number(port),
    path: rest.startsWith('/') ? rest : `/${rest}`,
    ...(headers.length > 0 && { headers }),
  });
  const issue = error?.issues[0];
  if (issue?.path[0] === 'headers')
    return at(settings.find(({ key }) => key.startsWith('authresponseheaders'))).refuse(
      issue.path.length > 1
        ? `Entry ${Number(issue.path[1]) + 1} ${issue.message}.`
        : 'authResponseHeaders lists too many headers.',
    );
  if (data === undefined || (own === undefined && host === 'localhost'))
    return voice.refuse(
      'The forward auth service must run in the cluster and use plain HTTP. Set the address to http://SERVICE:PORT/PATH.',
    );
  if (own === undefined && !host.includes('_'))
    voice.note(
      `${host} is not defined in this file, so Skep uses the cluster service with that name. For a service in another application, use APPLICATION_${host}.`,
    );
  effects.fields.forwardAuth = data;
  effects.loginTrusts = isTrue(valueOf(settings, 'trustforwardheader'));
};
