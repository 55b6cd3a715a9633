/**
 * The stack of an error, with the files and lines of the sources. The built program has short names and long lines, to
 * save memory. Node's own support for source maps would hold all maps in memory all the time.
 */
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceOrigin } from 'node:module';

const place = /(file:\/\/\S+\.mjs):(\d+):(\d+)/g;
/** Reading a map takes a fifth of a second. An error that comes again and again must not cost that each time. */
const known = new Map<string, string>();
const knownMax = 1_000;

/** Undefined: it is no error. A place stays as it is when its map cannot be read. */
export function stackOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if (known.size > knownMax) known.clear();
  const maps = new Map<string, SourceMap | undefined>();
  return error.stack?.replace(place, (built, url: string, line: string, column: string) => {
    const before = known.get(built);
    if (before !== undefined) return before;
    if (!maps.has(url)) maps.set(url, mapOf(url));
    const map = maps.get(url);
    if (map === undefined) return built;
    const { fileName, lineNumber }: Partial<SourceOrigin> = map.findOrigin(Number(line), Number(column));
    const file = fileName?.replace(/^.*?\b(?=(node_modules|src)\/)/, '');
    const source = file === undefined ? built : `${file}:${lineNumber}`;
    known.set(built, source);
    return source;
  });
}

function mapOf(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')) as SourceMapPayload);
  } catch {
    return undefined;
  }
}
