/** Path helpers that do not touch the file system. */

export function cleanPath(path: string): string {
  const isAbsolute = path.startsWith('/');
  const steps: string[] = [];
  for (const step of path.split('/')) {
    if (step === '..' && steps.length > 0 && steps.at(-1) !== '..') steps.pop();
    else if (step !== '' && step !== '.' && !(step === '..' && isAbsolute)) steps.push(step);
  }
  return isAbsolute ? `/${steps.join('/')}` : steps.join('/') || '.';
}

export const joinPath = (folder: string, path: string): string =>
  cleanPath(/^[/~]/.test(path) ? path : `${folder}/${path}`);

export const directoryOf = (path: string): string => cleanPath(`${path}/..`);

/** Whether the path is the URL of a Git repository or registry. */
export const isRemote = (path: string): boolean => /^([a-z][a-z\d+.-]*:\/\/|git@|github\.com\/)/.test(path);

/** Whether a volume's `o` option makes it a bind mount. */
export const isBindOption = (o = ''): boolean => /(^|,)r?bind(,|$)/.test(o);
