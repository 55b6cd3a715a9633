/** Sends generated requests with schemathesis, and counts the responses. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OpenApi, Operation } from '../../../scripts/reference/openapi.ts';
import type { Notes } from '../notes.ts';

/** Runs a program from the virtualenv, in the scenario's directory and the cluster's network. */
export type RunTool = (name: string, args: readonly string[]) => { status: number | null; output: string };

export interface Target {
  readonly url: string;
  readonly directory: string;
  /** The OpenAPI document that the server returned. */
  readonly document: string;
  readonly runTool: RunTool;
}

/** These could lock out the test user. `finishRotation` would do so if a rotation were in progress. */
const ofAccess = ['finishRotation', 'revokeUser', 'revokeCertificates'];
const ofRotation = ['startRotation', 'abortRotation'];

const checks = ['status_code', 'content_type', 'response_headers', 'response_schema'].map(
  (part) => `${part}_conformance`,
);

/** Returns the document without status 500, and with additional properties forbidden. */
const strictCopy = (document: string): string =>
  JSON.stringify(JSON.parse(document), (key, value: { type?: unknown; properties?: unknown } | null) => {
    if (key === '500') return undefined;
    return value?.type === 'object' && value.properties ? { additionalProperties: false, ...value } : value;
  });

/** Reads are repeated after the changes, to cover what those stored. Removals follow afterwards. */
function roundsOf(document: string): Record<string, Operation[]> {
  const all = Object.values((JSON.parse(document) as OpenApi).paths).flatMap((path) => Object.entries(path));
  const named = (ids: string[]) => all.flatMap(([, one]) => (ids.includes(one.operationId) ? one : []));
  const isLast = ({ operationId }: Operation): boolean => [...ofAccess, ...ofRotation].includes(operationId);
  const withMethod = (...methods: string[]): Operation[] =>
    all.flatMap(([method, one]) => (methods.includes(method) && !isLast(one) ? one : []));
  return {
    reads: withMethod('get'),
    changes: withMethod('post', 'put', 'patch'),
    'reads after the changes': withMethod('get'),
    removals: withMethod('delete'),
    'changes of access': named(ofAccess),
    'a rotation of the CAs': named(ofRotation),
  };
}

export function sendGeneratedRequests(notes: Notes, target: Target, seed: number): void {
  const { url, directory, document, runTool } = target;
  writeFileSync(join(directory, 'strict.json'), strictCopy(document));
  for (const [name, operations] of Object.entries(roundsOf(document))) {
    const { status, output } = runTool('schemathesis', [
      'run',
      'strict.json',
      `--url=${url}`,
      `--checks=${checks.join()}`,
      `--seed=${seed}`,
      '--tls-verify=ca.pem',
      '--request-cert=certificate.pem',
      '--request-cert-key=key.pem',
      '--phases=fuzzing',
      '--max-examples=20',
      '--no-shrink',
      '--suppress-health-check=all',
      '--request-timeout=180',
      '--warnings=off',
      ...operations.map(({ operationId }) => `--include-operation-id=${operationId}`),
    ]);
    notes.holds(`${name}: each answer of ${operations.length} routes is in the file`, status === 0, output);
  }
  judgeAnswers(notes, target);
}

/** The checks above would also pass if the server refused everything. */
function judgeAnswers(notes: Notes, { directory, document }: Target): void {
  const answers = readFileSync(join(directory, 'answers.jsonl'), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { operation: string; status: number });
  const routesOf = (some: typeof answers): number => new Set(some.map(({ operation }) => operation)).size;
  const withStatus = (wanted: number) => answers.filter(({ status }) => status === wanted);
  const all = Object.values((JSON.parse(document) as OpenApi).paths).flatMap(Object.values).length;
  const statuses = [...Map.groupBy(answers, ({ status }) => status)].toSorted(([a], [b]) => a - b);
  notes.say(
    `${answers.length} answers: ${statuses.map(([status, some]) => `${some.length} × ${status}`).join(', ')}`,
  );
  notes.count('answers with the status 500', withStatus(500).length, 0);
  notes.count('routes that were asked', routesOf(answers), all, true);
  notes.count('routes that answered with 200', routesOf(withStatus(200)), Math.ceil(all / 2), true);
}
