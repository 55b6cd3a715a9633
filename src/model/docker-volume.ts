/** The names of Docker's own volumes, which may have one of Swarm's templates for each instance. */
import { z } from 'zod';

export const perInstanceTemplate = /\{\{\s*\.(?:Task\.Slot|Node\.(?:ID|Hostname))\s*\}\}/g;

export const dockerVolumePatternSchema = z
  .string()
  .max(255, 'must be at most 255 characters')
  .refine(
    (text) => /^[a-zA-Z0-9][\w.-]*$/.test(text.replace(perInstanceTemplate, 'x')),
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

/** Undefined: this host's volume of that name is not meant. Otherwise the slot that its name has, if any. */
export function matchDockerVolume(
  pattern: string,
  name: string,
  { hostname, nodeId }: { readonly hostname: string; readonly nodeId?: string | undefined },
): { readonly slot?: number } | undefined {
  const filled = (slotText: string | undefined): string =>
    pattern.replace(perInstanceTemplate, (template) =>
      template.includes('Hostname') ? hostname : ((template.includes('Slot') ? slotText : nodeId) ?? '/'),
    );
  // In a global service the slot is the id of the node.
  if (filled(nodeId) === name) return {};
  const [before = '', after = ''] = filled('/').split('/');
  const slot = name.slice(before.length, name.length - after.length);
  return /^[1-9]\d{0,5}$/.test(slot) && filled(slot) === name ? { slot: Number(slot) } : undefined;
}
