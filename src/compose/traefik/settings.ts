/** Traefik's settings as flat keys with dots, whether they come from labels, flags, variables or files. */
import { isRecord } from '../../base/core/collections.ts';
import { type Location } from '../translate/location.ts';

export interface Setting {
  /** Lowercased, because Traefik ignores case. */
  readonly key: string;
  /** The key in its original case, which matters for header names. */
  readonly written: string;
  readonly value: string;
  /** Absent if the setting does not come from this application's Compose files. */
  readonly location?: Location | undefined;
}

export type Settings = readonly Setting[];

export const setting = (written: string, value: string, location?: Location): Setting => ({
  key: written.toLowerCase(),
  written,
  value: value.trim(),
  location,
});

/** The settings at and below a key, without that key. */
export function under(settings: Settings, key: string): Setting[] {
  return settings
    .filter((one) => one.key === key || one.key.startsWith(`${key}.`))
    .map((one) => setting(one.written.slice(key.length + 1), one.value, one.location));
}

/** Groups settings by their first key segment, and strips that segment. */
export function byName(settings: Settings): Map<string, Setting[]> {
  const groups = Map.groupBy(settings, ({ key }) => key.split('.')[0] ?? '');
  return new Map([...groups].map(([name, own]) => [name, under(own, name)]));
}

export const find = (settings: Settings, key: string): Setting | undefined =>
  settings.findLast((one) => one.key === key);

export const valueOf = (settings: Settings, key: string): string | undefined => find(settings, key)?.value;

export const isTrue = (value: string | undefined): boolean => /^(true|t|1)$/i.test(value ?? '');
export const isFalse = (value: string | undefined): boolean => /^(false|f|0)$/i.test(value ?? '');

/** A section such as `tls` is enabled if it has any settings under it. */
export const isOn = (settings: Settings, key: string): boolean =>
  under(settings, key).some((one) => one.key !== '' || !isFalse(one.value));

/** Returns the enabled settings that do not match `known`. */
export const besides = (settings: Settings, known: RegExp): Setting[] =>
  settings.filter(({ key, value }) => !known.test(key) && !isFalse(value));

/** Reads a list, written either as `a, b` or as `key[0]` and `key[1]`. */
export const listOf = (settings: Settings, key: string): string[] =>
  settings
    .filter((one) => one.key.replace(/\[\d+\]$/, '') === key)
    .flatMap(({ value }) => value.split(','))
    .map((item) => item.trim())
    .filter((item) => item !== '');

/** Flattens a file's content. An empty table, such as `tls: {}`, enables that section. */
export function flatten(value: unknown, key = ''): Setting[] {
  if (Array.isArray(value)) return value.flatMap((item, at) => flatten(item, `${key}[${at}]`));
  if (!isRecord(value)) return [setting(key, String((value as string | number | boolean | null) ?? ''))];
  const entries = Object.entries(value);
  if (entries.length === 0) return key === '' ? [] : [setting(key, 'true')];
  return entries.flatMap(([name, inner]) => flatten(inner, key === '' ? name : `${key}.${name}`));
}

export const settingsOf = (record: Readonly<Record<string, string>>, location?: Location): Setting[] =>
  Object.entries(record).map(([key, value]) => setting(key, value, location?.at(key)));
