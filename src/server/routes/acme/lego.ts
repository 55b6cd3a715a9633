/**
 * Orders a certificate through lego with a DNS challenge. lego gets Skep's account and a CSR, so the certificate's key
 * never touches the disk. The provider token is passed only in the environment.
 */
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { type DnsProvider, legoComplaint, unknownVariable } from '../../../api/routes/dns-provider.ts';
import { type CertificateMaker, validityFrom } from '../../../base/certificates.ts';
import { type Clock, withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { proxyVariables } from '../../../base/outgoing/proxy.ts';
import { runProgram } from '../../../base/run-program.ts';
import { dayMs } from '../../../model/route-certificate.ts';
import type { Order } from '../https/acme.ts';

export interface LegoPlace {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly maker: CertificateMaker;
  /** The name of this server. */
  readonly server: string;
  /** Parent of each run's temporary directory. */
  readonly legoFolder: string;
  /** If empty, the host's name servers are used. */
  readonly nameServers: readonly string[];
}

interface LegoOrder extends Pick<Order, 'settings' | 'accountKey'> {
  readonly provider: DnsProvider;
  readonly accountUrl: string;
  readonly request: string;
}

/** lego waits up to an hour for the name servers of the slowest providers. */
const orderMs = 70 * 60_000;
const checkMs = 15_000;
const outputMaxChars = 65_536;
/** lego 4 requires an email address, but for an existing account uses it only as a directory name. */
const account = 'skep';
/** Flags by lego version. lego 5 also waits for the host's resolver, which never sees the record with split DNS. */
const withoutChecks = {
  4: ['--dns.disable-cp'],
  5: ['--dns.propagation.disable-ans', '--dns.propagation.disable-rns'],
};

/** Returns the certificate chain, or throws if the order fails. */
export const orderWithLego = (order: LegoOrder, place: LegoPlace): Promise<string> =>
  within(orderMs, place, (limited) => obtain(order, limited));

/**
 * Throws if lego cannot use the provider. `lego dnshelp` also lists providers missing from the build, so this places an
 * order with a dummy CA on loopback. lego gets past the directory request only if the provider is usable.
 */
export const checkWithLego = (provider: DnsProvider, outer: LegoPlace): Promise<void> =>
  within(checkMs, outer, async (place) => {
    const help = await lego(['dnshelp', '-c', provider.name], place);
    if (help.status !== 0) {
      const hint =
        provider.name === 'rfc2136'
          ? 'lego 5 renamed this DNS provider to dnsupdate, and its environment variables now start with DNSUPDATE_'
          : 'List providers with "lego dnshelp"';
      throw new Error(`unknown lego provider ${provider.name}. ${hint}`);
    }
    const unknown = unknownVariable(provider, help.output);
    if (unknown !== undefined) throw new Error(unknown);
    const { key, request } = await place.maker.request('check.invalid');
    const validity = validityFrom(place.clock.now(), dayMs);
    const ca = await place.maker.authority('check', validity);
    const subject = { name: 'check', addresses: ['127.0.0.1'], hostNames: [] };
    const { certificate: cert } = await place.maker.issue(ca, request, subject, validity);
    let hasOrdered = false;
    const server = createServer({ cert, key }, ({ url }, response) => {
      hasOrdered ||= url === '/next';
      const next = `${origin()}/next`;
      response.writeHead(url === '/next' ? 403 : 200, { 'content-type': 'application/json' });
      response.end(JSON.stringify({ newNonce: next, newAccount: next, newOrder: next }));
    });
    const origin = () => `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    try {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const settings = { directory: origin(), ca: ca.certificate };
      await obtain({ provider, settings, accountKey: key, accountUrl: origin(), request }, place);
    } catch (error) {
      if (!hasOrdered) throw error;
    } finally {
      server.close().closeAllConnections();
    }
  });

function within<T>(ms: number, place: LegoPlace, work: (place: LegoPlace) => Promise<T>): Promise<T> {
  const late = () => new Error(`lego timed out after ${ms / 1_000} s`);
  return withDeadline(place.clock, ms, place.signal, late, (signal) => work({ ...place, signal }));
}

async function obtain(order: LegoOrder, place: LegoPlace): Promise<string> {
  const { provider, settings } = order;
  // lego 5 takes its flags after the subcommand. Detect it from the help text, because Debian's build reports no
  // version.
  const isFive = (await lego(['run', '--help'], place)).output.includes('--dns.resolvers');
  const folder = await createDirectory(place);
  try {
    for (const [name, text] of Object.entries(filesOf(order))) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), text, { mode: 0o600 });
    }
    const flags = [
      `--path=${folder}`,
      `--server=${settings.directory}`,
      `--email=${account}`,
      '--accept-tos',
      `--csr=${join(folder, 'request')}`,
      '--cert.timeout=180',
      `--dns=${provider.name}`,
      ...place.nameServers.map((address) => `--dns.resolvers=${address}`),
      ...(provider.waits ? [] : withoutChecks[isFive ? 5 : 4]),
    ];
    const env = {
      ...proxyVariables(process.env),
      ...Object.fromEntries(provider.variables.map(({ name, value }) => [name, value])),
      // Some DNS providers look for credentials in the home directory.
      HOME: folder,
      ...(settings.ca && { LEGO_CA_CERTIFICATES: join(folder, 'ca'), LEGO_CA_SYSTEM_CERT_POOL: 'true' }),
    };
    const args = isFive ? ['--log.format=text', 'run', ...flags] : [...flags, 'run'];
    const { status, output } = await lego(args, place, { cwd: folder, env });
    const saved = status === 0 ? await readdir(join(folder, 'certificates')) : [];
    // The other .crt file has a longer name and holds only the issuer.
    const [chain] = saved.filter((name) => name.endsWith('.crt')).sort((a, b) => a.length - b.length);
    if (chain === undefined) throw new Error(legoComplaint(output, provider, status));
    return await readFile(join(folder, 'certificates', chain), 'utf8');
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Includes the account in both the lego 4 and lego 5 layouts. */
function filesOf({ settings, accountKey, accountUrl, request }: LegoOrder): Record<string, string> {
  const home = join('accounts', new URL(settings.directory).host.replaceAll(':', '_'), account);
  const key = String(createPrivateKey(accountKey).export({ type: 'sec1', format: 'pem' }));
  const registration = {
    body: { status: 'valid' },
    uri: accountUrl,
    status: 'valid',
    accountURL: accountUrl,
  };
  return {
    request,
    ca: settings.ca ?? '',
    [join(home, 'account.json')]: JSON.stringify({ id: account, email: account, registration }),
    [join(home, 'keys', `${account}.key`)]: key,
    [join(home, `${account}.key`)]: key,
  };
}

/** Also deletes old directories left by a killed agent. */
async function createDirectory({ legoFolder, clock }: LegoPlace): Promise<string> {
  await mkdir(legoFolder, { recursive: true, mode: 0o700 });
  for (const name of await readdir(legoFolder)) {
    const old = await stat(join(legoFolder, name)).catch(() => undefined);
    if (old !== undefined && old.mtimeMs < clock.now() - dayMs)
      await rm(join(legoFolder, name), { recursive: true, force: true });
  }
  return await mkdtemp(join(legoFolder, 'run-'));
}

async function lego(
  args: readonly string[],
  { clock, signal, server }: LegoPlace,
  more: { readonly cwd?: string; readonly env?: Record<string, string> } = {},
) {
  let output = '';
  const take = (chunk: Buffer): void => {
    output += String(chunk);
    // Whole lines only, because half a token would not be recognised and hidden.
    if (output.length > outputMaxChars) output = output.slice(-outputMaxChars / 2).replace(/^.*/, '');
  };
  const { status } = await runProgram('lego', args, {
    clock,
    signal,
    ...more,
    onOutput: take,
    onStderr: take,
  }).catch((error: unknown) => {
    if (!(error instanceof SkepError && error.code === 'InvalidConfig')) throw error;
    throw new SkepError(
      'InvalidConfig',
      `lego is not installed on server ${server}. Install a release from github.com/go-acme/lego in /usr/local/bin on every server`,
    );
  });
  return { status, output };
}
