/**
 * Prints the files that come from schemas, as one JSON object by their paths. It is a process of its own, because the
 * hook must see each module before it is loaded.
 */
import './comment-hook.ts';
import { jsonText } from './shape.ts';

const { agentSchema, composeSchema } = await import('./editor-schemas.ts');
const { httpPage } = await import('./http.ts');
const { openApi } = await import('./openapi.ts');
const { settingsPage, workloadPage } = await import('./pages.ts');

const api = openApi();
const pages = {
  'docs/reference/settings.md': settingsPage(),
  'docs/reference/lrps-and-tasks.md': workloadPage(),
  'docs/reference/http.md': httpPage(api),
  'docs/reference/openapi.json': jsonText(api),
  'docs/reference/compose.schema.json': jsonText(composeSchema()),
  'docs/reference/agent.schema.json': jsonText(agentSchema()),
};

export type SchemaPages = typeof pages;

process.stdout.write(JSON.stringify(pages));
