/** Lists, saves and deletes the certificates of routes, and sets where they come from. */

import { type DnsProvider, providerProblem } from '../../../api/routes/dns-provider.ts';
import { refusePastLimit } from '../../../api/status/cluster-limits.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import {
  defaultHttpsSettings,
  httpsSettingsSchema,
  letsEncrypt,
  namesFor,
  sourceFor,
} from '../../../model/route-certificate.ts';
import {
  dnsProviderKey,
  httpsSettingsKey,
  routeCertificateKey,
  sealedKey,
} from '../../../store/core/keys.ts';
import { certificateUses, httpsSettingsOf } from '../../../store/core/route-certificates.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../../context.ts';
import { choiceOfCertificates, sealedPut } from '../../records/sealed.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';
import { readCertificates, readChain } from './chain.ts';
import { importCertificate } from './import.ts';
import { certificateViews } from './views.ts';

const changed = (context: ApiContext, call: Call, subject: string, message: string) =>
  putEvent(context, call, { type: 'certificate.changed', subject, message });

const notFound = (message: string): SkepError =>
  new SkepError('ResourceNotFound', message, { hint: "list certificates with 'skep https ls'" });

const listRouteCertificates: Handler<'listRouteCertificates'> = async (context, _input, call) => ({
  rows: certificateViews(
    await currentState(context, call.signal),
    context.clock.now(),
    context.dispatcher.edge.reports(),
  ),
});

const addRouteCertificate: Handler<'addRouteCertificate'> = async (context, { body }, call) => {
  const state = await currentState(context, call.signal);
  if (body.imported) return await importCertificate(context, call, body);
  const { held, pem, lacksIssuer } = readChain(body, 'own', context.clock.now());
  const { hosts, notAfter } = held;
  const [name = ''] = hosts;
  const { certificates } = state.edge;
  refusePastLimit('certificate', certificates.size, certificates.has(name) ? 0 : 1);
  const served = certificateUses(state).get(name)?.hosts ?? [];
  const lost = served.filter((host) => !namesFor(host).some((each) => hosts.includes(each)));
  if (lost.length > 0 && !body.force) {
    const message = `the new certificate would replace ${name}, but does not cover ${lost.join(', ')}`;
    throw new SkepError('ResourceConflict', message, {
      hint: 'add --anyway to let Skep obtain certificates for these hostnames',
    });
  }
  const key = routeCertificateKey(name);
  const puts = [
    put(key, { v: 1, name, held }),
    await sealedPut(context, sealedKey('certificate', name), pem, call.signal),
    changed(context, call, name, `added a certificate from ${held.issuer}`),
  ];
  const { revision } = await write(context, call, [key, choiceOfCertificates], () => ({
    puts,
    result: undefined,
  }));
  return { revision, name, hosts, notAfter, lacksIssuer };
};

const renewRouteCertificate: Handler<'renewRouteCertificate'> = async (
  context,
  { params: { name } },
  call,
) => {
  const use = certificateUses(await currentState(context, call.signal)).get(name);
  if (!use?.hosts.length) throw notFound(`no route uses a certificate named ${name}`);
  const key = routeCertificateKey(name);
  const { revision } = await write(context, call, [key], ([record]) => {
    const before = decodeRecord('routeCertificate', record) ?? { v: 1, name };
    if (before.held?.source === 'own')
      throw new SkepError('InvalidRequest', `Skep cannot renew ${name} because it is a custom certificate`, {
        hint: 'replace the certificate: skep https add FILE KEY',
      });
    const attempt = before.attempt && { ...before.attempt, retryAt: 0, reason: undefined };
    const line = changed(context, call, name, 'requested a new certificate');
    return { puts: [put(key, { ...before, attempt, renew: true }), line], result: undefined };
  });
  return { revision };
};

const removeRouteCertificate: Handler<'removeRouteCertificate'> = async (
  context,
  { params: { name } },
  call,
) => {
  const key = routeCertificateKey(name);
  const { revision } = await write(context, call, [key, choiceOfCertificates], ([record]) => {
    if (record === undefined) throw notFound(`certificate ${name} not found`);
    const puts = [changed(context, call, name, 'deleted the certificate and its key')];
    return { puts, deletes: [key, sealedKey('certificate', name)], result: undefined };
  });
  return { revision };
};

const getHttpsSettings: Handler<'getHttpsSettings'> = async (context, _input, call) =>
  httpsSettingsOf(await currentState(context, call.signal));

async function sealedProvider(context: ApiContext, provider: DnsProvider, signal: AbortSignal) {
  const problem =
    providerProblem(provider) ?? (await context.checkProvider(provider, signal).catch(messageOf));
  if (problem !== undefined) throw new SkepError('InvalidRequest', `nothing was saved: ${problem}`);
  return await sealedPut(context, dnsProviderKey, JSON.stringify(provider), signal);
}

const setHttpsSettings: Handler<'setHttpsSettings'> = async (context, input, call) => {
  const { dns, ...body } = input.body;
  const sealed = dns ? [await sealedProvider(context, dns, call.signal)] : [];
  // Keep only the certificates, because viewers can read them and PEM files often include a private key.
  const ca = typeof body.ca === 'string' ? readCertificates(body.ca, 'CA').join('') : body.ca;
  const given = Object.entries({ ...body, ca, dnsProvider: dns && dns.name }).filter(
    ([, value]) => value !== undefined,
  );
  if (given.length === 0) throw new SkepError('InvalidRequest', 'specify a setting to change');
  const change = Object.fromEntries(given.map(([field, value]) => [field, value ?? undefined]));
  const told = given.map(([field, value]) =>
    value === null ? `reset ${field}` : field === 'ca' ? 'set ca' : `set ${field} to ${String(value)}`,
  );
  const { revision, result } = await write(context, call, [httpsSettingsKey], ([record]) => {
    const before = decodeRecord('httpsSettings', record) ?? defaultHttpsSettings;
    const next = httpsSettingsSchema.parse({ ...before, ...change, changedAt: context.clock.now() });
    const reserved = next.acmeFor.find(
      (domain) => sourceFor(`a.${domain}`, defaultHttpsSettings) === 'internal',
    );
    if (reserved !== undefined && next.directory === letsEncrypt)
      throw new SkepError(
        'InvalidRequest',
        `Let's Encrypt does not issue certificates for names under ${reserved}`,
        {
          hint: 'specify your own CA with --directory, or add --no-acme-for',
        },
      );
    return {
      puts: [put(httpsSettingsKey, next), ...sealed, changed(context, call, 'https', told.join('; '))],
      deletes: dns === null ? [dnsProviderKey] : [],
      result: next,
    };
  });
  return { revision, settings: result };
};

export const httpsHandlers = {
  listRouteCertificates,
  addRouteCertificate,
  renewRouteCertificate,
  removeRouteCertificate,
  getHttpsSettings,
  setHttpsSettings,
};
