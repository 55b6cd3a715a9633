/** The labels of a cell come from its settings, and from `skep host label`. Those of the command win. */

interface Labelled {
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

export const cellLabels = (
  { labels = {} }: Labelled,
  spec: Labelled | undefined,
): Readonly<Record<string, string>> => (spec?.labels === undefined ? labels : { ...labels, ...spec.labels });
