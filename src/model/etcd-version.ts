/** Versions of etcd. A cluster keeps its minor version, because an older one cannot open the data of a newer one. */

/** From the output of `etcd --version`. */
export const etcdVersionIn = (text: string): string | undefined =>
  /etcd Version: (\d+\.\d+\.[\w.+-]+)/.exec(text)?.[1];

/** `3.4` of `3.4.23`. */
export const minorOf = (version: string): string => version.split('.', 2).join('.');

/** Servers join as learners, which etcd has since 3.4. */
export const isGoodEtcd = (version: string): boolean => /^3\.([4-9]|\d\d)\.[\w.+-]+$/.test(version);
