/** A real rsyslog with a configuration of its own, on loopback. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tcpProblem } from '../../../src/base/node/tcp-probe.ts';
import { eventually } from '../../kit/wait.ts';

export class Rsyslog {
  readonly name: string;
  readonly address: string;
  readonly #directory: string;
  #process: ChildProcess | undefined;

  constructor(parent: string, port: number, tls?: Record<'ca' | 'key' | 'cert', string>) {
    this.name = tls ? 'tls' : 'tcp';
    this.address = `127.0.0.1:${port}`;
    this.#directory = join(parent, this.name);
    mkdirSync(this.#directory);
    for (const [name, text] of Object.entries({ ...tls, out: '' })) writeFileSync(this.path(name), text);
    const files = Object.entries({ CA: 'ca', Cert: 'cert', Key: 'key' }).map(
      ([option, name]) => `defaultNetstreamDriver${option}File="${this.path(name)}"`,
    );
    const driver = 'streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon"';
    const lines = [
      `global(workDirectory="${this.#directory}" ${tls ? files.join(' ') : ''})`,
      `module(load="imtcp" ${tls ? driver : ''})`,
      `input(type="imtcp" address="127.0.0.1" port="${port}" ruleset="remote")`,
      'template(name="parts" type="string" string="%hostname% %app-name% %procid% %msgid% %msg%\\n")',
      `ruleset(name="remote") { action(type="omfile" file="${this.path('out')}" template="parts") }`,
    ];
    writeFileSync(this.path('conf'), `${lines.join('\n')}\n`);
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  /** Host, application name, process, message id and text, as rsyslog has parsed them. */
  lines(): string[] {
    return readFileSync(this.path('out'), 'utf8').split('\n').slice(0, -1);
  }

  async start(): Promise<void> {
    this.#process = spawn('rsyslogd', ['-n', '-iNONE', '-f', this.path('conf')], { stdio: ['ignore', 2, 2] });
    await once(this.#process, 'spawn');
    await eventually('rsyslog listens', async () => {
      const problem = await tcpProblem(this.address);
      if (problem !== '') throw new Error(problem);
    });
  }

  /** Suspends rsyslog. The kernel still accepts connections and data. */
  freeze(): void {
    this.#process?.kill('SIGSTOP');
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    if (child?.kill(signal)) await once(child, 'exit');
  }
}
