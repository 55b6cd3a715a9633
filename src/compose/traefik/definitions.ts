/**
 * Definitions that routers refer to: middlewares (`NAME`, `NAME@file`, `tcp:NAME`), entry points (`NAME@entrypoint`)
 * and TLS options (`NAME@tls`). Each application stores its own, so that others can use them.
 */
import type { ApplicationSpec } from '../../model/application.ts';
import { type Settings, settingsOf } from './settings.ts';

export type Stored = ApplicationSpec['middlewares'];

interface Definition {
  readonly by: string;
  readonly settings: Settings;
}

const textOf = ({ settings }: Definition): string =>
  JSON.stringify(
    settings.map(({ key, value }) => [key, value]).sort((a, b) => `${a[0]}`.localeCompare(`${b[0]}`)),
  );

export class Definitions {
  readonly #own = new Map<string, Definition[]>();
  readonly #others = new Map<string, Definition[]>();

  /** @param others other applications' definitions, by application name */
  constructor(others: ReadonlyMap<string, Stored>) {
    for (const [application, stored] of others) {
      for (const [name, record] of Object.entries(stored)) {
        const one = { by: `application ${application}`, settings: settingsOf(record) };
        this.#others.set(name, [...(this.#others.get(name) ?? []), one]);
      }
    }
  }

  add(name: string, by: string, settings: Settings): void {
    this.#own.set(name, [...(this.#own.get(name) ?? []), { by, settings }]);
  }

  /** Prefers the application's own definition. `conflict` names two sources that disagree. */
  get(name: string): { readonly found?: Settings; readonly conflict?: string } {
    const [first, ...rest] = this.#own.get(name) ?? this.#others.get(name) ?? [];
    if (first === undefined) return {};
    const other = rest.find((one) => textOf(one) !== textOf(first));
    return { found: first.settings, ...(other && { conflict: `${first.by} and ${other.by}` }) };
  }

  names(): string[] {
    return [...new Set([...this.#own.keys(), ...this.#others.keys()])];
  }

  /** Returns the application's own entry points, or those of other applications if it has none. */
  entryPoints(): string[] {
    const [own = [], others = []] = [this.#own, this.#others].map((all) =>
      [...all.keys()].filter((name) => name.endsWith('@entrypoint')),
    );
    return (own.length > 0 ? own : others).map((name) => name.slice(0, -'@entrypoint'.length));
  }

  /** @param keepsValue false for a setting of which only the key is stored */
  stored(keepsValue: (name: string, key: string) => boolean): Stored {
    return Object.fromEntries(
      [...this.#own].map(([name, [first]]) => [
        name,
        Object.fromEntries(
          (first?.settings ?? [])
            .filter(({ key }) => key !== '')
            .map(({ key, written, value }) => [written, keepsValue(name, key) ? value : '']),
        ),
      ]),
    );
  }
}
