/**
 * Certificates change while HAProxy runs, so the config only references three files. The agent writes them for the next
 * start, then applies the same change to the running worker.
 */
import type { Line } from './haproxy-text.ts';

/** A certificate that is on this host. */
export interface HeldCertificate {
  /** Relative to the config directory. */
  readonly file: string;
  readonly serial: string;
  readonly hosts: readonly string[];
}

export interface CertificateFiles {
  /** HAProxy's crt-list file. */
  readonly list: string;
  /** An ACL that lists the route host names with a certificate. */
  readonly secured: string;
  /** An ACL that no rule uses. It records which certificates a worker has loaded, even across agent restarts. */
  readonly stamps: string;
}

/** The lines of the two ACLs. */
export interface CertificateLines {
  readonly secured: readonly string[];
  readonly stamps: readonly string[];
}

export interface Certificates extends CertificateLines {
  readonly files: CertificateFiles;
  readonly held: readonly HeldCertificate[];
}

export interface Command {
  readonly line: string;
  /** The payload after the command line: text, or a certificate file's content. */
  readonly payload?: { readonly text: string } | { readonly file: string };
  /** Matches a successful response, since HAProxy has no status codes. Anything else is a failure. */
  readonly success: RegExp;
}

export const wildcardOf = (host: string): string => host.replace(/^[^.]+/, '*');

const stampOf = ({ file, serial, hosts }: HeldCertificate): string => [file, serial, ...hosts].join(',');
const entryOf = ({ file, hosts }: Omit<HeldCertificate, 'serial'>): string => [file, ...hosts].join(' ');

function readStamp(stamp: string): HeldCertificate {
  const [file = '', serial = '', ...hosts] = stamp.split(',');
  return { file, serial, hosts };
}

/**
 * @param hosts the hostnames of all routes. File names derive from them, so the old config keeps its certificates until
 * the new one is active
 * @param hasTls whether HAProxy has the HTTPS port
 */
export function certificatesFor(
  hosts: readonly string[],
  held: readonly HeldCertificate[],
  hasTls: boolean,
  digest: (text: string) => string,
): Certificates {
  const name = `lists/${digest(hosts.join())}`;
  const shown = new Set(hasTls ? held.flatMap((one) => one.hosts) : []);
  return {
    files: { list: `${name}.certificates`, secured: `${name}.secured`, stamps: `${name}.stamps` },
    held,
    secured: hosts.filter((host) => shown.has(host) || shown.has(wildcardOf(host))),
    stamps: held.map(stampOf),
  };
}

/** Returns the files in write order. If writing is interrupted, HAProxy still has at least what the stamps list. */
export const certificateTexts = ({
  files,
  held,
  secured,
  stamps,
}: Certificates): [string, readonly string[]][] => [
  [files.list, held.map(entryOf)],
  [files.secured, secured],
  [files.stamps, stamps],
];

/** Builds a condition that is true if the sampled hostname has a certificate on this host. */
export const isSecured = (sample: string, { secured }: CertificateFiles): string =>
  `{ ${sample} -m str -f ${secured} }`;

/** HAProxy loads a file only if a section names it. */
export const certificateAcls = ({ secured, stamps }: CertificateFiles): Line[] => [
  `acl secured str(-) -m str -f ${secured}`,
  `acl stamps str(-) -m str -f ${stamps}`,
];

/** Parses the response to `show acl FILE`. Returns undefined if it is not an ACL listing. */
export function readAcl(said: string): string[] | undefined {
  const patterns = said
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => /^0x[\da-f]+ (\S+)$/.exec(line)?.[1]);
  return said !== '' && patterns.every((one) => one !== undefined) ? patterns : undefined;
}

/** Added to the stamps during a change. If it is left behind, the worker's state is unknown. */
const changing = 'changing';

const acl = (verb: 'add' | 'del', file: string, pattern: string): Command => ({
  line: `${verb} acl ${file} ${pattern}`,
  success: /^\n+$/,
});

const filling = (file: string): Command[] => [
  { line: `set ssl cert ${file}`, payload: { file }, success: /^Transaction (created|updated)/m },
  { line: `commit ssl cert ${file}`, success: /^Success!/m },
];

const adding = (one: HeldCertificate, list: string): Command[] => [
  { line: `new ssl cert ${one.file}`, success: /^New empty certificate store/ },
  ...filling(one.file),
  { line: `add ssl crt-list ${list}`, payload: { text: entryOf(one) }, success: /^Success!/m },
];

const removing = (file: string, list: string): Command[] => [
  { line: `del ssl crt-list ${list} ${file}`, success: /deleted in crtlist/ },
  { line: `del ssl cert ${file}`, success: /deleted!/ },
];

function without(all: readonly string[], others: readonly string[]): string[] {
  const known = new Set(others);
  return all.filter((one) => !known.has(one));
}

/**
 * Returns the commands that update a worker's certificates, or undefined if a reload is needed. Their order ensures
 * that no client is redirected to HTTPS without a certificate.
 */
export function certificateCommands(wanted: Certificates, has: CertificateLines): Command[] | undefined {
  if (has.stamps.includes(changing)) return undefined;
  const { list, secured, stamps } = wanted.files;
  const [coming, going] = [without(wanted.stamps, has.stamps), without(has.stamps, wanted.stamps)];
  const old = new Map(going.map(readStamp).map((one) => [one.file, one]));
  const loads: Command[] = [];
  for (const one of coming.map(readStamp)) {
    const before = old.get(one.file);
    if (before !== undefined && entryOf(before) !== entryOf(one)) return undefined;
    loads.push(...(old.delete(one.file) ? filling(one.file) : adding(one, list)));
  }
  const commands = [
    ...loads,
    ...without(wanted.secured, has.secured).map((host) => acl('add', secured, host)),
    ...without(has.secured, wanted.secured).map((host) => acl('del', secured, host)),
    ...[...old.keys()].flatMap((file) => removing(file, list)),
    ...coming.map((stamp) => acl('add', stamps, stamp)),
    ...going.map((stamp) => acl('del', stamps, stamp)),
  ];
  return commands.length === 0
    ? []
    : [acl('add', stamps, changing), ...commands, acl('del', stamps, changing)];
}

/** Strips empty lines, which would end the payload and make HAProxy run the rest as commands. */
export const withPayload = (line: string, text: string): string =>
  `${line} <<\n${text
    .split(/\r?\n/)
    .filter((one) => one.trim() !== '' && !one.startsWith('#'))
    .join('\n')}\n`;
