/**
 * Queries from servers to cells: the request that opens a stream, and the schema of its single response frame.
 */

import { z } from 'zod';
import { hostPointSchema } from '../../model/restore-point.ts';
import {
  type ComposeAsk,
  composeProjectSchema,
  inspectedProjectSchema,
} from '../applications/compose-projects.ts';
import {
  adoptedSetSchema,
  engineSurveySchema,
  type ForeignAsk,
  importedPathSchema,
} from '../applications/foreign-shapes.ts';
import { standbyAnswerSchema } from '../failover/protocol.ts';
import { handoverStates } from '../failover/verdicts.ts';
import { rebootAnswerSchema } from '../hosts/reboot-question.ts';
import { copiesSchema } from '../images/image-copies.ts';
import { storedImageSchema } from '../images/image-list-routes.ts';
import { heldAnswerSchema, imageNewsSchema, registryImageSchema } from '../images/image-shapes.ts';
import { sinkTestAnswerSchema } from '../log-sinks/sink-protocol.ts';
import { cellHistorySchema, type HistoryAsk } from '../metrics/history-shapes.ts';
import {
  followerStatusSchema,
  logPositionSchema,
  type MirrorAsk,
  primaryProbeSchema,
  primaryStatusSchema,
} from '../mirror/protocol.ts';
import {
  connectionsAnswerSchema,
  listeningAnswerSchema,
  openRequestsSchema,
} from '../networking/connection-shapes.ts';
import { listenersAnswerSchema } from '../networking/listener-shapes.ts';
import { arrivedTriesSchema, tryProblemsSchema } from '../status/port-tries.ts';
import { copyCheckSchema } from '../volumes/copy-checks.ts';
import { type KeptAsk, keptOnCellSchema } from '../volumes/kept-data.ts';
import type { VolumeAsk } from '../volumes/volume-asks.ts';
import { type FilesAsk, instanceFilesSchema } from '../workloads/container-files.ts';
import { instanceActivitySchema } from '../workloads/instance-activity.ts';
import { callbackAnswerSchema } from './callback-shapes.ts';
import type { StreamRequest } from './cell-protocol.ts';
import { hostDisksSchema, hostProcessesSchema } from './host-inspection.ts';
import { preparedSchema } from './preparation.ts';
import { keptUsageSchema } from './usage-shapes.ts';

export interface Question<Params> {
  readonly request: (params: Params) => StreamRequest;
  readonly answer: z.ZodType;
}

type Fields<Kind> = Omit<Extract<StreamRequest, { kind: Kind }>, 'kind'>;
type ActionFields<Ask, Action> = Omit<Extract<Ask, { action: Action }>, 'action'>;

/** Builds the request for a query that has its own kind. */
const ownKind =
  <Kind extends StreamRequest['kind']>(kind: Kind) =>
  (fields: Fields<Kind>) =>
    ({ kind, ...fields }) as StreamRequest;

const aboutVolume = (ask: VolumeAsk): StreamRequest => ({ kind: 'volume', ask });
const aboutForeign = (foreign: ForeignAsk): StreamRequest => aboutVolume({ action: 'foreign', foreign });
const aboutCompose = (compose: ComposeAsk): StreamRequest => aboutVolume({ action: 'compose', compose });

const aboutMirror =
  <Action extends MirrorAsk['action']>(action: Action) =>
  (fields: ActionFields<MirrorAsk, Action>) =>
    aboutVolume({ action: 'mirror', mirror: { action, ...fields } as unknown as MirrorAsk });

export const cellQuestions = {
  /** The cell's current activity for an instance. */
  doing: {
    request: (about: Omit<Fields<'consoles'>, 'doing'>) => ({ kind: 'consoles', ...about, doing: true }),
    answer: instanceActivitySchema,
  },
  /** Container usage over the last few minutes. */
  usage: {
    request: (kept: NonNullable<Fields<'stats'>['kept']>) => ({ kind: 'stats', kept }),
    answer: keptUsageSchema,
  },
  /** The metrics for a period. */
  metrics: {
    request: (history: HistoryAsk) => ({ kind: 'stats', kept: { of: [] }, history }),
    answer: cellHistorySchema,
  },

  disks: { request: ownKind('disks'), answer: hostDisksSchema },
  processes: { request: ownKind('processes'), answer: hostProcessesSchema },

  images: { request: ownKind('images'), answer: z.array(storedImageSchema) },
  /** Responds with false if the engine keeps the image. */
  removeImage: { request: ownKind('removeImage'), answer: z.boolean() },
  pruneImages: { request: ownKind('pruneImages'), answer: z.array(storedImageSchema) },
  heldImage: {
    request: ({ image }: { image: string }) => ({ kind: 'image', image, inRegistry: false }),
    answer: heldAnswerSchema,
  },
  registryImage: {
    request: ({ image, sources }: Omit<Fields<'image'>, 'inRegistry'>) => ({
      kind: 'image',
      image,
      inRegistry: true,
      sources,
    }),
    answer: registryImageSchema,
  },
  imageNews: { request: ownKind('imageNews'), answer: imageNewsSchema },
  imageCopies: {
    request: ({ images }: { images: string[] }) => ({ kind: 'imageCopy', action: 'list', images }),
    answer: copiesSchema,
  },
  /** Fails if the registry rejects the credentials. */
  login: { request: ownKind('login'), answer: z.object({}) },

  /** Fails if the cell cannot attempt the callback. */
  callback: { request: ownKind('callback'), answer: callbackAnswerSchema },

  connections: { request: ownKind('connections'), answer: connectionsAnswerSchema },
  listening: { request: ownKind('listening'), answer: listeningAnswerSchema },
  listeners: { request: ownKind('listeners'), answer: listenersAnswerSchema },
  tryPorts: { request: ownKind('tryPorts'), answer: tryProblemsSchema },
  arrivedTries: { request: ownKind('arrivedTries'), answer: arrivedTriesSchema },
  requests: { request: ownKind('requests'), answer: openRequestsSchema },
  /** Why an edge host cannot take a public address. */
  address: { request: ownKind('address'), answer: z.object({ obstacle: z.string().max(500).optional() }) },

  /** Fails if the cell cannot carry out the request. */
  reboot: { request: ownKind('reboot'), answer: rebootAnswerSchema },

  prepare: { request: ownKind('prepare'), answer: preparedSchema },

  sinkTest: { request: ownKind('sinkTest'), answer: sinkTestAnswerSchema },

  checkCopy: {
    request: (copy: ActionFields<VolumeAsk, 'check'>) => aboutVolume({ action: 'check', ...copy }),
    answer: copyCheckSchema,
  },
  restorePoints: {
    request: (of: ActionFields<VolumeAsk, 'points'>) => aboutVolume({ action: 'points', ...of }),
    answer: z.array(hostPointSchema),
  },
  /** Fails if the cell cannot use the set. */
  setReady: {
    request: (set: ActionFields<VolumeAsk, 'ready'>) => aboutVolume({ action: 'ready', ...set }),
    answer: z.object({}),
  },
  /** Whether another host's kernel responds. */
  probeHost: {
    request: (host: ActionFields<VolumeAsk, 'probe'>) => aboutVolume({ action: 'probe', ...host }),
    answer: z.boolean(),
  },
  standbyVerdict: {
    request: (ask: ActionFields<VolumeAsk, 'standby'>) => aboutVolume({ action: 'standby', ...ask }),
    answer: standbyAnswerSchema,
  },
  handOver: {
    request: (ask: ActionFields<VolumeAsk, 'handover'>) => aboutVolume({ action: 'handover', ...ask }),
    answer: z.enum(handoverStates),
  },
  primaryStatus: { request: aboutMirror('primary'), answer: primaryStatusSchema },
  primaryShutdown: { request: aboutMirror('shutdown'), answer: logPositionSchema },
  followerStatus: { request: aboutMirror('follower'), answer: followerStatusSchema },
  probePrimary: { request: aboutMirror('probe'), answer: primaryProbeSchema },
  sealFollower: { request: aboutMirror('seal'), answer: logPositionSchema },
  /** The latest epoch of a volume that the host's disk has seen. */
  newestEpoch: { request: aboutMirror('epoch'), answer: z.number() },
  isCopying: {
    request: (of: ActionFields<VolumeAsk, 'copying'>) => aboutVolume({ action: 'copying', ...of }),
    answer: z.boolean(),
  },
  /** The owner of the data in a volume directory. */
  dataOwner: {
    request: (place: ActionFields<VolumeAsk, 'joined'>) => aboutVolume({ action: 'joined', ...place }),
    answer: z.object({ owner: z.string().optional() }),
  },
  keptData: {
    request: (kept: KeptAsk) => aboutVolume({ action: 'kept', kept }),
    answer: z.array(keptOnCellSchema),
  },
  containerFiles: {
    request: (files: FilesAsk) => aboutVolume({ action: 'files', files }),
    answer: z.array(instanceFilesSchema),
  },
  engineSurvey: {
    request: (wanted: ActionFields<ForeignAsk, 'survey'>) => aboutForeign({ action: 'survey', ...wanted }),
    answer: engineSurveySchema,
  },
  composeProjects: {
    request: (_none: object) => aboutCompose({ action: 'list' }),
    answer: z.array(composeProjectSchema),
  },
  inspectProject: {
    request: (wanted: ActionFields<ComposeAsk, 'inspect'>) => aboutCompose({ action: 'inspect', ...wanted }),
    answer: inspectedProjectSchema,
  },
  setContainers: {
    request: (wanted: ActionFields<ComposeAsk, 'set'>) => aboutCompose({ action: 'set', ...wanted }),
    answer: z.object({}),
  },
  usedPaths: {
    request: (wanted: ActionFields<ForeignAsk, 'usedPaths'>) =>
      aboutForeign({ action: 'usedPaths', ...wanted }),
    answer: z.array(z.string()),
  },
  importedPath: {
    request: (wanted: ActionFields<ForeignAsk, 'importedPath'>) =>
      aboutForeign({ action: 'importedPath', ...wanted }),
    answer: importedPathSchema,
  },
  adoptVolume: {
    request: (wanted: ActionFields<ForeignAsk, 'adopt'>) => aboutForeign({ action: 'adopt', ...wanted }),
    answer: adoptedSetSchema,
  },
  attachVolume: {
    request: (wanted: ActionFields<ForeignAsk, 'attach'>) => aboutForeign({ action: 'attach', ...wanted }),
    answer: z.object({}),
  },
  swarmSecret: {
    request: (where: ActionFields<ForeignAsk, 'secret'>) => aboutForeign({ action: 'secret', ...where }),
    answer: z.base64(),
  },
} satisfies Record<string, Question<never>>;

export type QuestionName = keyof typeof cellQuestions;
export type QuestionParams<N extends QuestionName> = Parameters<(typeof cellQuestions)[N]['request']>[0];
export type QuestionAnswer<N extends QuestionName> = z.infer<(typeof cellQuestions)[N]['answer']>;
