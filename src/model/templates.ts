/** Swarm's templates, such as `{{.Task.Slot}}`. The cell expands them when it creates a container. */

export interface TemplateFacts {
  readonly guid: string;
  readonly domain: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly index: number;
  readonly instanceGuid: string;
  readonly cellId: string;
  readonly arch: string;
}

const machines: Readonly<Record<string, string>> = { x64: 'x86_64', arm64: 'aarch64' };

const values = new Map<string, (facts: TemplateFacts) => string>([
  ['.Service.ID', ({ guid }) => guid],
  ['.Service.Name', ({ guid }) => guid],
  ['.Node.ID', ({ cellId }) => cellId],
  ['.Node.Hostname', ({ cellId }) => cellId],
  ['.Node.Platform.OS', () => 'linux'],
  ['.Node.Platform.Architecture', ({ arch }) => machines[arch] ?? arch],
  ['.Task.ID', ({ instanceGuid }) => instanceGuid],
  // Swarm numbers slots from 1.
  ['.Task.Slot', ({ index }) => `${index + 1}`],
  ['.Task.Name', ({ guid, index, instanceGuid }) => `${guid}.${index + 1}.${instanceGuid}`],
]);

const template = /\{\{([^{}]*)\}\}/g;

function meaningOf(inside: string): ((facts: TemplateFacts) => string) | undefined {
  const label = /^index\s+\.Service\.Labels\s+"([^"]+)"$/.exec(inside.trim())?.[1];
  if (label === undefined) return values.get(inside.trim());
  if (label === 'com.docker.stack.namespace') return ({ domain }) => domain;
  return ({ labels }) => (Object.hasOwn(labels, label) ? (labels[label] ?? '') : '');
}

/** Unknown templates stay as they are: they may be meant for the program. */
export const fillTemplates = (text: string, facts: TemplateFacts): string =>
  text.replace(template, (all, inside: string) => meaningOf(inside)?.(facts) ?? all);

/** Replaces each known template with a placeholder letter. */
export const withoutTemplates = (text: string): string =>
  text.replace(template, (all, inside: string) => (meaningOf(inside) === undefined ? all : 'x'));
