/**
 * Finds hosts passed to `skep host add` that are locked out or cannot find their servers. core/absent.ts chooses the
 * fix.
 */
import { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { certificateViewSchema } from '../../api/auth/auth-shapes.ts';
import type { Cli } from '../session/cli.ts';
import type { Remote } from '../ssh/ssh.ts';
import { mendingOf } from './core/absent.ts';
import { votes } from './core/facts.ts';
import { type AddPlan, type HostPlan, isNew } from './core/plan.ts';
import { skepScript } from './core/scripts.ts';
import { askJson, cellsOf, statusOf } from './members.ts';

export async function withAbsentHosts(cli: Cli, plan: AddPlan, server: Remote | undefined): Promise<AddPlan> {
  if (server === undefined || plan.hosts.every(isNew)) return plan;
  const [{ servers }, cells, certificates] = await Promise.all([
    statusOf(server),
    cellsOf(server),
    askJson(server, z.array(certificateViewSchema), 'cert', 'ls'),
  ]);
  const cluster = {
    seen: [...cells.present, ...servers.filter(votes).map((one) => one.server)],
    servers: servers.map((one) => one.server),
    certificates,
    now: cli.io.clock.now(),
  };
  const hosts = plan.hosts.map((host) =>
    isNew(host) ? host : mendingOf(host, certificateIn(host.facts.certificate), cluster),
  );
  return { ...plan, hosts };
}

function certificateIn(pem: string): { serial: string; notAfter: number } | undefined {
  try {
    const { serialNumber, validToDate } = new X509Certificate(pem);
    return { serial: serialNumber, notAfter: validToDate.getTime() };
  } catch {
    return undefined;
  }
}

/** Frees the host's name by revoking its certificates. The cluster rejects this for a server needed for quorum. */
export async function freeName(server: Remote, { name, revokes }: HostPlan): Promise<void> {
  if (revokes !== undefined) await server.must(skepScript('cert', 'revoke', name, '--yes'));
}
