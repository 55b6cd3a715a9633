/** Deploys a project from the rig's laptop, and controls its client. */
import { readFileSync } from 'node:fs';
import { eventually } from '../../kit/wait.ts';
import { loadImage } from '../hosts/images.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts } from '../upkeep/world.ts';
import { gitea } from './gitea.ts';
import { judgeWrites, type Observed, parseLedger, type Verdict } from './ledger.ts';
import { wordpress } from './wordpress.ts';

const projects = {
  wordpress: { site: 'wordpress', port: 8080, images: ['wordpress', 'mariadb'] },
  'gitea-postgres': { site: 'gitea', port: 3000, images: ['gitea', 'postgres'] },
  'gitea-sqlite': { site: 'gitea', port: 3001, images: ['gitea'] },
} as const;

export class Application {
  readonly name: keyof typeof projects;
  readonly #directory: string;
  readonly #port: number;
  #writer: Promise<unknown> | undefined;

  /** @param port where clients connect, if there is a reverse proxy */
  constructor(name: keyof typeof projects, port: number = projects[name].port) {
    this.#port = port;
    this.name = name;
    this.#directory = `/root/clients/${name}`;
  }

  /** Loads the images, and copies the project to /root/NAME, where a scenario can edit it. */
  async prepare(): Promise<void> {
    for (const image of projects[this.name].images) await loadImage(image, hosts);
    await must(laptop, `cp -r ${import.meta.dirname}/projects/${this.name} .`);
  }

  async deploy(notes: Notes): Promise<void> {
    await type(notes, `cd ${this.name} && skep up --yes`);
    await this.install();
  }

  /** Runs the application's installer, and starts an empty ledger. */
  async install(): Promise<void> {
    await must(laptop, `mkdir -p ${this.#directory} && cd ${this.#directory} && : >ledger && : >errors`);
    await this.#runClient('set-up');
  }

  async startWriting(): Promise<void> {
    await must(laptop, `rm -f ${this.#directory}/stop`);
    this.#writer = this.#runClient('write', { timeoutMs: 3 * 3_600_000 });
    // stopWriting reports the error.
    this.#writer.catch(() => undefined);
  }

  async stopWriting(): Promise<void> {
    await must(laptop, `touch ${this.#directory}/stop`);
    await this.#writer;
  }

  /** Waits for a confirmed write of every kind, and returns the time of the first. */
  waitForWrites(since: number): Promise<number> {
    const { kinds } = { wordpress, gitea }[projects[this.name].site];
    const read = (file: string): string => readFileSync(fileOn(laptop, `${this.#directory}/${file}`), 'utf8');

    return eventually(`${this.name} confirms every kind of write`, () => {
      const writes = parseLedger(read('ledger')).filter(({ confirmedAt = 0 }) => confirmedAt > since);
      const missing = kinds.find((kind) => !writes.some((write) => write.kind === kind));
      if (missing !== undefined) throw new Error(`no ${missing} yet. ${read('errors').slice(-500)}`);
      return writes[0]?.confirmedAt ?? since;
    });
  }

  async deleteOldest(): Promise<void> {
    await this.#runClient('delete');
  }

  /**
   * @param failures the times of all host failures and restores since the deployment
   * @param origin the address of a copy to check instead
   */
  async check(failures: readonly number[] = [], origin?: string): Promise<Verdict> {
    return judgeWrites(JSON.parse(await this.#runClient('inspect', { origin })) as Observed[], failures);
  }

  async #runClient(
    action: string,
    { timeoutMs = 900_000, origin }: { timeoutMs?: number; origin?: string | undefined } = {},
  ): Promise<string> {
    const { site } = projects[this.name];
    const origins = origin ? [origin] : hosts.map((host) => `http://${addressOf(host)}:${this.#port}`);
    const words = [
      process.execPath,
      `${import.meta.dirname}/client.ts`,
      action,
      site,
      this.#directory,
      ...origins,
    ];

    const { code, stdout, stderr } = await shell(laptop, words.join(' '), timeoutMs);
    if (code !== 0) throw new Error(`the ${this.name} client failed to ${action}: ${stderr.slice(0, 1_500)}`);
    return stdout;
  }
}
