/** Types and helpers shared by the translation steps. */
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import type { Project, Service } from '../read/project.ts';
import type { Contents } from './contents.ts';
import type { Disk } from './disk.ts';
import type { ProjectExtension, ServiceExtension } from './extension.ts';
import type { Location } from './location.ts';

export interface Job {
  readonly project: Project;
  readonly top: Location;
  readonly extension: ProjectExtension;
  readonly disk: Disk;
  readonly contents: Contents;
  readonly members: readonly Member[];
}

/** A service of the project. */
export interface Member {
  readonly name: string;
  /** The guid of the LRP that runs the service. */
  readonly guid: string;
  /** For a sidecar, the service whose network it shares. */
  readonly main?: Member | undefined;
  readonly service: Service;
  readonly location: Location;
  readonly extension: ServiceExtension;
}

/** A partial LRP definition. */
export type Fields = { [Name in keyof DesiredLrpInput]?: DesiredLrpInput[Name] | undefined };

export const isGlobal = ({ deploy }: Service): boolean => deploy?.mode?.startsWith('global') === true;

export const replicasOf = ({ deploy, scale }: Service): number => deploy?.replicas ?? scale ?? 1;
