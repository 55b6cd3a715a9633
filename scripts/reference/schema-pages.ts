/**
 * Prints the schema-derived files as one JSON object, keyed by path. It runs as a separate process, because the comment
 * hook must be installed before any module loads.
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
