/** Application names and limits. Kept separate from the schemas, which the CLI does not load. */

/** Service `db` of `shop` is the LRP `shop_db`. LRP names cannot contain dots, so they become "-". */
export const lrpNameOf = (application: string, service: string): string =>
  `${application}_${service.replaceAll('.', '-')}`;

/** The name of a service, and those of the services that run as its sidecars. */
export const serviceNamesOf = ({
  name,
  lrp,
}: {
  readonly name: string;
  readonly lrp: {
    readonly sidecars?: readonly { readonly name: string; readonly after?: string | undefined }[] | undefined;
  };
}): string[] => [
  name,
  ...(lrp.sidecars ?? []).flatMap((sidecar) => (sidecar.after === undefined ? [] : sidecar.name)),
];

/** Derives a volume or file name from a path: `./conf/my app` becomes `conf-my-app`. */
export function slugOf(path: string): string {
  const slug = path
    .split(/[^\w.]+/)
    .filter((word) => !/^\.*$/.test(word))
    .join('-')
    .replace(/^[._]+/, '');
  return slug.slice(-56).replace(/^[._-]+/, '') || 'folder';
}

/** The name depends only on the service and path, so the next `skep up` reuses the volume. */
export const unnamedVolumeOf = (service: string, path: string): string =>
  `${slugOf(service)}-${slugOf(path)}`;

export const applicationLimits = {
  services: 200,
  volumes: 200,
  routes: 200,
  /** The maximum number of secrets and files combined. */
  secrets: 1_000,
  /** Total size of all secrets and files. Each is also limited to `secretMaxBytes`. */
  contentBytes: 4 * 1_024 * 1_024,
  /** The maximum size of the rest of the spec, as JSON. */
  specBytes: 1_024 * 1_024,
  /** How many revisions are kept. */
  revisions: 10,
} as const;
