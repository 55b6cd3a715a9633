/** Docker volume names, which may contain Swarm's per-instance templates. */
import { z } from 'zod';

export const perInstanceTemplate = /\{\{\s*\.(?:Task\.Slot|Node\.(?:ID|Hostname))\s*\}\}/g;

export const dockerVolumePatternSchema = z
  .string()
  .max(255, 'must be at most 255 characters')
  .refine(
    (text) => /^[a-zA-Z0-9][\w.-]*$/.test(text.replace(perInstanceTemplate, 'x')),
    'may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
  );

/**
 * Matches a volume on this host against the pattern. Returns the slot in its name, if any, or undefined if it does not
 * match.
 */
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

/** The name of the placeholder container that keeps Docker from pruning an adopted volume. */
export const keeperOf = (volume: string): string => `skep-keeps-${volume}`;
