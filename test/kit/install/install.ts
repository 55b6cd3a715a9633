/**
 * Runs the real install.sh in a temporary root and on free ports, leaving the test machine untouched. Used by
 * test/e2e/install/install.test.ts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type CliResult, run } from '../e2e-cluster.ts';
import { portsInARow } from '../ports.ts';

export const checkout = fileURLToPath(new URL('../../../', import.meta.url));

export interface Installation {
  /** install.sh creates everything under this directory. */
  readonly root: string;
  readonly portBase: number;
  /** The environment for install.sh. Tests may modify it. */
  readonly env: NodeJS.ProcessEnv;
  install(flags: readonly string[], script?: string): Promise<CliResult>;
  /** Starts install.sh, and signals its process group once it prints `text`. Returns how it exited. */
  signalAt(
    text: string,
    name: NodeJS.Signals,
    flags: readonly string[],
    script?: string,
  ): Promise<SignalledRun>;
  /** Runs the installed `skep` command. */
  skep(...args: string[]): Promise<CliResult>;
  agentPid(): number;
  release(): string;
  /** Ids of this cluster's containers. */
  containers(): Promise<string[]>;
  /** Returns the command lines of the processes that use the root. */
  processes(): string[];
  /** Removes everything that is left. */
  remove(): Promise<void>;
}

export interface SignalledRun {
  readonly code: number | undefined;
  readonly killedBy: string | undefined;
  readonly stderr: string;
}

/** Long enough to upgrade three hosts on a machine that is overloaded 40 times over. */
const deadlineMs = 300_000;

/** @param from the default script to run: the checkout's install.sh or a release file */
export async function installation(from = join(checkout, 'install.sh')): Promise<Installation> {
  const root = mkdtempSync(join(tmpdir(), 'skep-install-root-'));
  const portBase = await portsInARow();
  const env: NodeJS.ProcessEnv = {
    ...process.env,
    SKEP_INSTALL_ROOT: root,
    SKEP_INSTALL_PORT_BASE: String(portBase),
    SKEP_INSTALL_INIT: 'none',
    NO_COLOR: '1',
  };
  let clusterId = '';
  const self: Installation = {
    root,
    portBase,
    env,
    async install(flags, script = from) {
      const result = await run('sh', [script, ...flags], { env, deadlineMs });
      clusterId = readClusterId(root) || clusterId;
      return result;
    },
    signalAt: (text, name, flags, script = from) => signalAt({ text, name, flags, env, script }),
    skep: (...args) => run(join(root, 'usr/local/bin/skep'), args, { env, deadlineMs }),
    agentPid: () => Number(readFileSync(join(root, 'run/skep/agent.pid'), 'utf8')),
    release: () => readdirSync(join(root, 'var/lib/skep/releases')).join(),
    async containers() {
      const filter = ['--filter', `label=skep.cluster=${clusterId}`];
      const { stdout } = await run('docker', ['ps', '-aq', ...filter], { deadlineMs });
      return stdout.split('\n').filter(Boolean).sort();
    },
    processes: () => processesOf(root),
    async remove() {
      await self.install(['--uninstall', '--purge', '--no-drain', '--yes'], join(checkout, 'install.sh'));
      rmSync(root, { recursive: true, force: true });
    },
  };
  return self;
}

function readClusterId(root: string): string {
  try {
    const text = readFileSync(join(root, 'var/lib/skep/cluster.json'), 'utf8');
    return (JSON.parse(text) as { clusterId: string }).clusterId;
  } catch {
    return '';
  }
}

interface SignalPlan {
  readonly text: string;
  readonly name: NodeJS.Signals;
  readonly flags: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly script: string;
}

async function signalAt({ text, name, flags, env, script }: SignalPlan): Promise<SignalledRun> {
  // Use a separate process group, so that the signal also reaches child processes, as with Ctrl-C or a killed session.
  const child = spawn('sh', [script, ...flags], { env, detached: true });
  let stdout = '';
  let stderr = '';
  let sent = false;
  child.stderr.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  child.stdout.on('data', (chunk: Buffer) => {
    stdout += chunk.toString();
    if (sent || child.pid === undefined || !stdout.includes(text)) return;
    sent = true;
    process.kill(-child.pid, name);
  });
  const [code, killedBy] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  if (!sent) throw new Error(`install.sh ended before it said ${text}:\n${stdout}${stderr}`);
  return { code: code ?? undefined, killedBy: killedBy ?? undefined, stderr };
}

/** Finds the processes whose command line contains `root`. */
function processesOf(root: string): string[] {
  return readdirSync('/proc')
    .filter((entry) => /^\d+$/.test(entry))
    .flatMap((pid) => {
      try {
        const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').join(' ');
        return words.includes(root) ? [words] : [];
      } catch {
        // The process has exited in the meantime.
        return [];
      }
    });
}

/** The files that a copy of the checkout needs for building, installing and packing. */
const parts = [
  'package.json',
  'package-lock.json',
  'README.md',
  'LICENSE',
  'bin',
  'src',
  'scripts',
  'packaging',
  'docs',
  'install.sh',
];

/** Creates a modifiable copy of the checkout, with `node_modules` symlinked to the original. */
export function otherCheckout(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skep-install-checkout-'));
  for (const name of parts) cpSync(join(checkout, name), join(folder, name), { recursive: true });
  symlinkSync(join(checkout, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** Patches a checkout's program to exit immediately when `condition` holds. */
export function breakProgram(folder: string, condition: string): void {
  const statement = `if (${condition}) {\n  console.error('broken on purpose');\n  process.exit(1);\n}\n`;
  const main = join(folder, 'src/cli/main.ts');
  const text = readFileSync(main, 'utf8').replace('if (import.meta.main) {', `${statement}$&`);
  rmSync(main);
  appendFileSync(main, text);
}

/** Holds a port until released. Rejects when it is taken. */
export function listenOn(port: number): Promise<{ release(): Promise<void> }> {
  const server: Server = createServer();
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () =>
      resolve({ release: () => new Promise((closed) => server.close(() => closed())) }),
    );
  });
}
