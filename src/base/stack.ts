/**
 * The stack of an error, with the files and lines of the sources. The built program has short names and long lines, to
 * save memory. Node's own support for source maps would hold all maps in memory all the time.
 */
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceOrigin } from 'node:module';

const place = /(file:\/\/\S+\.mjs):(\d+):(\d+)/g;

/** Undefined: it is no error. A place stays as it is when its map cannot be read. */
export function stackOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const maps = new Map<string, SourceMap | undefined>();
  return error.stack?.replace(place, (built, url: string, line: string, column: string) => {
    if (!maps.has(url)) maps.set(url, mapOf(url));
    const found: Partial<SourceOrigin> = maps.get(url)?.findOrigin(Number(line), Number(column)) ?? {};
    if (found.fileName === undefined) return built;
    return `${found.fileName.replace(/^.*?\b(?=(node_modules|src)\/)/, '')}:${found.lineNumber}`;
  });
}

function mapOf(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')) as SourceMapPayload);
  } catch {
    return undefined;
  }
}
