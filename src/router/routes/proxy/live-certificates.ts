/** Changes the certificates of a running HAProxy. */
import {
  type Certificates,
  certificateCommands,
  readAcl,
  withPayload,
} from '../core/haproxy-certificates.ts';
import type { HaproxyProcess } from './haproxy-process.ts';
import type { ProxyDirectory } from './proxy-directory.ts';

/**
 * Returns whether anything changed, or throws if the worker needs a reload instead. The files must already be on disk.
 */
export async function showCertificates(
  wanted: Certificates,
  haproxy: Pick<HaproxyProcess, 'tell'>,
  folder: Pick<ProxyDirectory, 'read'>,
): Promise<boolean> {
  const linesOf = async (file: string): Promise<string[]> => {
    const lines = readAcl(await haproxy.tell([`show acl ${file}`]));
    if (lines === undefined) throw new Error('could not list the certificates loaded in HAProxy');
    return lines;
  };
  const has = { secured: await linesOf(wanted.files.secured), stamps: await linesOf(wanted.files.stamps) };
  const commands = certificateCommands(wanted, has);
  if (commands === undefined)
    throw new Error("an update was interrupted, or a certificate's hostnames changed");
  for (const { line, payload, success } of commands) {
    const text = payload && ('text' in payload ? payload.text : await folder.read(payload.file));
    const said = await haproxy.tell([text === undefined ? line : withPayload(line, text)]);
    if (!success.test(said)) throw new Error(`${line}: ${said.trim().split('\n', 1)[0] || 'no response'}`);
  }
  return commands.length > 0;
}
