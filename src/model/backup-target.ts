/** A volume's backup destination. Uses restic's syntax, so the same string works with restic directly. */
import { z } from 'zod';

export type BackupTarget =
  | { readonly kind: 'folder'; readonly path: string }
  | {
      readonly kind: 'sftp';
      readonly user: string;
      readonly host: string;
      readonly port: number;
      readonly path: string;
    }
  | { readonly kind: 's3'; readonly host: string; readonly url: string };

// No part may start with "-" or contain a space, a quote or "%", which ssh would parse as options or tokens.
const user = '(?<user>\\w[\\w.-]{0,63})';
const host = '(?<host>[a-zA-Z0-9][a-zA-Z0-9.-]{0,252}|\\[[0-9a-fA-F:]{2,45}\\])';
const port = '(?::(?<port>[1-9]\\d{0,4}))?';
const part = '(?!\\.\\.?(?:/|$))[\\w.+=][\\w.+=@-]*';
const parts = `${part}(?:/${part})*`;

const folderForm = /^(?:\/(?!\.\.?(?:\/|$))[^/\p{Cc}]+)+$/u;
const sftpForms = [
  new RegExp(`^sftp://${user}@${host}${port}/(?<path>/?${parts})$`),
  new RegExp(`^sftp:${user}@${host}:(?<path>/?${parts})$`),
];
const s3Form = new RegExp(`^s3:(?<scheme>https?://)?${host}${port}/(?<path>${parts})$`);

/** Returns undefined for an invalid target. */
export function parseTarget(text: string): BackupTarget | undefined {
  if (folderForm.test(text)) return { kind: 'folder', path: text };
  const found = [...sftpForms, s3Form].map((form) => form.exec(text)?.groups).find(Boolean);
  if (found === undefined) return undefined;
  const { user, host = '', port, path = '', scheme = 'https://' } = found;
  if (Number(port ?? 1) > 65_535) return undefined;
  const bare = host.replace(/^\[|\]$/g, '').toLowerCase();
  if (user !== undefined) return { kind: 'sftp', user, host: bare, port: Number(port ?? 22), path };
  return { kind: 's3', host: bare, url: `${scheme}${host.toLowerCase()}${port ? `:${port}` : ''}/${path}` };
}

/** Returns a key that is identical for equivalent targets. */
export const targetKey = (text: string): string => JSON.stringify(parseTarget(text));

export const backupTargetSchema = z
  .string()
  .max(1_024)
  .overwrite((text) => text.replace(/(?<=.)\/$/, ''))
  // Normalize `./backups` to `backups`.
  .overwrite((text) => text.replace(/^(sftp:\/\/[^/]+\/|sftp:[^/]+:)\.\/(?!\/)/, '$1'))
  .refine(
    (text) => parseTarget(text) !== undefined,
    'must be /DIR, sftp:USER@HOST:/PATH, sftp://USER@HOST:PORT//PATH or s3:HOST/BUCKET/PATH, without ".." and without a password',
  );
