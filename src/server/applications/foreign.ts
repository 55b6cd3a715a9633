/** Surveys Swarm and Compose resources on the cells, and imports secrets from Swarm containers. */
import { authorize } from '../../api/access.ts';
import { SkepError } from '../../base/core/errors.ts';
import { secretOf } from '../../store/core/secrets.ts';
import { askCell } from '../ask-cell.ts';
import { currentState, type Handler } from '../context.ts';
import { storeSecret } from '../secrets/handlers.ts';
import { surveyCells } from '../volumes/survey.ts';
import { putEvent, write } from '../write.ts';

const readDeadlineMs = 15_000;

const surveyEngines: Handler<'surveyEngines'> = async (context, { body }, { signal }) => {
  return await surveyCells(context, { ...body, isMeasured: false }, signal);
};

const importSecret: Handler<'importSecret'> = async (context, { params: { name }, body }, call) => {
  if (call.caller !== undefined) authorize(call.caller, 'change');
  const state = await currentState(context, call.signal);
  const { cellId, ...where } = body;
  const id = { kind: 'secret', name } as const;
  if (secretOf(state, id) !== undefined)
    throw new SkepError('ResourceExists', `secret ${name} already exists`, {
      hint: `to change it: skep secret set ${name}`,
    });
  if (!state.cells.has(cellId))
    throw new SkepError('ResourceNotFound', `host ${cellId} was not found or is down`);
  // Log the attempt before reading anything.
  const message = `requested a Swarm secret from container ${where.container.slice(0, 12)} on ${cellId}`;
  const line = putEvent(context, call, { type: 'secret.imported', subject: name, message, cellId });
  await write(context, call, [], () => ({ puts: [line], result: undefined }));
  const base64 = await askCell(context, cellId, 'swarmSecret', where, call.signal, readDeadlineMs);
  const value = async () => Buffer.from(base64, 'base64');
  return await storeSecret(context, call, id, value, { from: undefined, skips: undefined });
};

export const foreignHandlers = { surveyEngines, importSecret };
