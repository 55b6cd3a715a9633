/** Helpers for files that leave a host: parses release file headers and redacts secrets from text. */
export interface ReleaseHeader {
  readonly version: string;
  /** Version and checksum: `0.2.0-4f2a91c03b77`. */
  readonly release: string;
  /** The CPU architecture, as Node names it: `x64`, `arm64`. */
  readonly arch: string;
}

/**
 * Reads the first lines of a release file; undefined for any other file. Every host verifies the file itself.
 * @param text the beginning of the file
 */
export function parseReleaseHeader(text: string): ReleaseHeader | undefined {
  const [shebang, format, ...lines] = text.split('\n').slice(0, 11);
  if (shebang !== '#!/bin/sh' || format !== '#skep-release 1') return undefined;
  const field = (name: string): string | undefined => {
    const line = lines.find((each) => each.startsWith(`#${name} `));
    const value = line?.slice(name.length + 2);
    return value !== undefined && /^[0-9A-Za-z.+-]{1,100}$/.test(value) ? value : undefined;
  };
  const [version, release, arch] = [field('version'), field('release'), field('arch')];
  if (version === undefined || release === undefined || arch === undefined) return undefined;
  return { version, release, arch };
}

const removed = '[removed]';

/**
 * Shorter values, small numbers and JSON literals are not secrets, and redacting them would make the text unreadable.
 */
const shortestValue = 4;
const plain = /^(?:true|false|null|\d{1,5})$/;

/**
 * Redacts every occurrence of the given values, and the value of any key that is named like a secret.
 * @param values for example, all environment variable values
 */
export function redact(text: string, values: Iterable<string>): string {
  let result = text;
  // Longest first, so that a value containing another is fully redacted.
  const known = [...new Set(values)].filter((value) => value.length >= shortestValue && !plain.test(value));
  for (const value of known.sort((a, b) => b.length - a.length)) {
    for (const form of formsOf(value)) if (result.includes(form)) result = result.replaceAll(form, removed);
  }
  return result.replace(named, `$1${removed}`).replace(inUrls, `$1${removed}@`);
}

/** The raw and JSON-escaped forms of a value, because logs are JSON. */
function formsOf(value: string): string[] {
  const inJson = JSON.stringify(value).slice(1, -1);
  return inJson === value ? [value] : [value, inJson, JSON.stringify(inJson).slice(1, -1)];
}

const named =
  /((?:pass(?:word|wd)?|secret|token|api[_-]?key|private[_-]?key|credentials?|authorization)["']?\s*[:=]\s*)(?:"(?:[^"\\]|\\.)*"|'[^']*'|(?:Bearer |Basic )?[^\s,;"'}]+)/gi;
const inUrls = /(\b[a-z][a-z0-9+.-]*:\/\/)[^\s/:@"']+:[^\s/@"']+@/gi;
