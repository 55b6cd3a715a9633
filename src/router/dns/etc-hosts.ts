/**
 * Maintains service names in /etc/hosts for programs on the host, since every resolver reads that file. Adding a name
 * server to the host's settings would also affect unmanaged containers, which are not allowed to query it.
 */
import { stat } from 'node:fs/promises';
import { runShortProgram } from '../../base/short-program.ts';

const hosts = '/etc/hosts';
const commandMs = 30_000;
const againMs = 60_000;

/**
 * Returns a function that rewrites /etc/hosts if it or the names have changed, and rejects if the script fails.
 * @param script packaging/etc-hosts.sh
 * @param names the directory with the name servers' hosts files
 */
export function keepEtcHosts(script: string, names: string): (now: number) => Promise<void> {
  let seen = '';
  let waitUntil = 0;
  return async (now) => {
    if (now < waitUntil) return;
    waitUntil = now + againMs;
    const times = (await Promise.all([stat(hosts), stat(names)])).map(({ ctimeMs }) => ctimeMs).join();
    if (times !== seen) {
      // The agent's systemd unit cannot write to /etc.
      const words = ['--quiet', '--collect', '--pipe', '/bin/sh', script, hosts, names];
      await runShortProgram('systemd-run', words, { deadlineMs: commandMs });
    }
    seen = times;
    waitUntil = 0;
  };
}
