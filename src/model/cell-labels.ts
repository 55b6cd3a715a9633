/** A cell's labels come from its settings and from `skep host label`, which takes precedence. */

interface Labelled {
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

export const cellLabels = (
  { labels = {} }: Labelled,
  spec: Labelled | undefined,
): Readonly<Record<string, string>> => (spec?.labels === undefined ? labels : { ...labels, ...spec.labels });
