/** Detects an engine's type and version from its name, such as `podman 4.3.1`. */

export const isPodman = (engineName = ''): boolean => engineName.startsWith('podman');

export function isPodmanBefore(engineName: string, major: number, minor: number): boolean {
  const version = /^podman (\d+)\.(\d+)/.exec(engineName);
  return version !== null && (Number(version[1]) - major || Number(version[2]) - minor) < 0;
}
