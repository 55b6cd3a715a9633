/**
 * Validates image references by Docker's registry rules, which Podman shares. They are checked when an LRP or task is
 * created. Existing records are never rejected for their image.
 */
import { z } from 'zod';
import { isRegistry, splitImage } from './image-name.ts';

const nameMaxChars = 255;
const scheme = /^[a-z][a-z0-9+.-]*:\/\//i;
const registry =
  /^(?:[a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9])(?:\.(?:[a-z0-9]|[a-z0-9][a-z0-9-]*[a-z0-9]))*(?::\d+)?$/i;
const part = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/;
const tagForm = /^\w[\w.-]{0,127}$/;
const digestForm = /^(?:sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128})$/;

/** Describes what is wrong with a reference and suggests a fix. Returns undefined if it is valid. */
export function imageProblem(image: string): string | undefined {
  const fault = faultOf(image);
  if (fault === undefined) return undefined;
  const meant = mended(image);
  return `${fault}: use ${faultOf(meant) === undefined ? `"${meant}"` : 'a reference such as "nginx:1.27" or "registry.example.org/team/app:2"'}`;
}

function faultOf(image: string): string | undefined {
  const url = scheme.exec(image)?.[0];
  if (url !== undefined) return `must not include the scheme "${url}"`;
  const { name, tag, digest } = splitImage(image);
  if (name === '') return 'has no name';
  if (name.length > nameMaxChars) return `has a name longer than ${nameMaxChars} characters`;

  const parts = name.split('/');
  if (parts.includes('')) return 'has an extra "/"';
  const [first = ''] = parts;
  if (parts.length > 1 && isRegistry(first)) {
    if (!registry.test(first))
      return `has an invalid registry "${first}" (expected a hostname or IPv4 address)`;
    parts.shift();
  }

  const wrong = parts.find((each) => !part.test(each));
  if (wrong !== undefined) {
    const isUpper = part.test(wrong.toLowerCase());
    return isUpper ? `has uppercase letters in "${wrong}"` : `has an invalid path component "${wrong}"`;
  }
  if (tag !== undefined && !tagForm.test(tag)) return `has an invalid tag "${tag}"`;
  if (digest !== undefined && !digestForm.test(digest))
    return 'has an invalid digest (expected "sha256:" and 64 hex digits)';
  return undefined;
}

/** Cleans up a reference that was pasted as a URL. */
function mended(image: string): string {
  const plain = image
    .trim()
    .replace(scheme, '')
    .replace(/\/{2,}/g, '/')
    .replace(/^\/|\/$/g, '');
  const { name, tag, digest } = splitImage(plain);
  const [first = '', ...rest] = name.split('/');
  const lower =
    rest.length > 0 && isRegistry(first)
      ? [first, ...rest.map((each) => each.toLowerCase())].join('/')
      : name.toLowerCase();
  return lower + (tag === undefined ? '' : `:${tag}`) + (digest === undefined ? '' : `@${digest}`);
}

/** Image, such as `nginx:1.27`. */
export const imageReferenceSchema = z
  .string()
  .min(1, 'must not be empty')
  .max(512)
  .superRefine((image, context) => {
    const problem = imageProblem(image);
    if (problem !== undefined) context.addIssue({ code: 'custom', message: problem });
  });
