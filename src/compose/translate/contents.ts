/** Collects an application's secrets and files under unique names. */
import type { ApplicationSecret } from '../../model/application.ts';
import type { SecretKind } from '../../model/secret.ts';

export class Contents {
  readonly #prefix: string;
  readonly #all = new Map<string, ApplicationSecret>();

  constructor(application: string) {
    this.#prefix = `${application}_`;
  }

  /**
   * Returns the cluster-wide name: `request` with the application prefix, plus a numeric suffix if different content
   * has that name.
   * @param base64 undefined keeps the stored content
   */
  add(kind: SecretKind, request: string, base64: string | undefined): string {
    for (let count = 1; ; count++) {
      const name = `${this.#prefix}${request}`.slice(0, 120) + (count === 1 ? '' : `_${count}`);
      const taken = this.#all.get(`${kind} ${name}`);
      if (taken !== undefined && (taken.base64 !== base64 || taken.external)) continue;
      this.#all.set(`${kind} ${name}`, { kind, name, ...(base64 !== undefined && { base64 }) });
      return name;
    }
  }

  /** References content already in the cluster. The application can only own names that have its prefix. */
  keep(kind: SecretKind, name: string, isOwn: boolean): string {
    const external = !isOwn || !name.startsWith(this.#prefix);
    if (!this.#all.has(`${kind} ${name}`))
      this.#all.set(`${kind} ${name}`, { kind, name, ...(external && { external }) });
    return name;
  }

  list(): ApplicationSecret[] {
    return [...this.#all.values()];
  }
}

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Encodes the text as UTF-8, then base64. Node's Buffer is not available to pure code. */
export function base64Of(text: string): string {
  const bytes = encodeURIComponent(text.toWellFormed()).replace(/%(..)/g, (_all, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return bytes.replace(/.{1,3}/gs, (three) => {
    const bits = (three.charCodeAt(0) << 16) | (three.charCodeAt(1) << 8) | three.charCodeAt(2);
    return [18, 12, 6, 0]
      .map((shift, at) => (at > three.length ? '=' : digits[(bits >> shift) & 63]))
      .join('');
  });
}
