/**
 * Secret interpolation. With `ref: 'PW'`, `${PW}` expands to the secret's value in variables, the command, the
 * entrypoint and checks. Before `{PW}`, `$$` is an escaped dollar sign. All other text is unchanged.
 */

export type TextPart = string | { readonly ref: string };

const reference = /(\$+)\{([\w.-]+)\}|\$+/g;

/** @param values keyed by reference name. Values are not expanded recursively. */
export function fillReferences(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(reference, (all, dollars: string = '', name: string = '') => {
    const value = values.get(name);
    if (value === undefined) return all;
    return '$'.repeat(Math.floor(dollars.length / 2)) + (dollars.length % 2 === 1 ? value : `{${name}}`);
  });
}

/**
 * Joins the parts into a string for a definition, escaping literal text.
 * @param names all reference names in that definition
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
