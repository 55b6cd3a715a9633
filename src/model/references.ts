/**
 * Secrets inside text. A use of a secret with `ref: 'PW'` makes `${PW}` stand for its value in variables, the command, the
 * entrypoint and checks. Before `{PW}` two dollar signs mean one. All other text stays as it is.
 */

export type TextPart = string | { readonly ref: string };

const reference = /(\$+)\{([\w.-]+)\}|\$+/g;

/** @param values by the names of references. A value is never searched for references. */
export function fillReferences(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(reference, (all, dollars: string = '', name: string = '') => {
    const value = values.get(name);
    if (value === undefined) return all;
    return '$'.repeat(Math.floor(dollars.length / 2)) + (dollars.length % 2 === 1 ? value : `{${name}}`);
  });
}

/**
 * The text of a definition for these parts.
 * @param names all references of that definition
 */
export function withReferences(parts: readonly TextPart[], names: ReadonlySet<string>): string {
  const escaped = (plain: string): string =>
    plain.replace(reference, (all, dollars: string = '', name: string = '') =>
      names.has(name) ? dollars + all : all,
    );
  let text = '';
  let plain = '';
  for (const part of parts) {
    if (typeof part === 'string') plain += part;
    else {
      const dollars = /(?<!\$)\$+$/.exec(plain)?.[0] ?? '';
      text += `${escaped(plain)}${dollars}\${${part.ref}}`;
      plain = '';
    }
  }
  return text + escaped(plain);
}
