/** The Compose reader's input and output types. */
import type { Finding, Path, Place } from './finding.ts';
import type { Project } from './project.ts';

/** Maximum size of a Compose or env file. Callers check it before loading a file. */
export const maxFileBytes = 1024 * 1024;

export interface ReadRequest {
  /** The Compose files. A later one overrides an earlier one. */
  readonly files: readonly string[];
  /** The text of a file, or undefined if there is none. If it throws, the error's message becomes a finding. */
  readonly read: (path: string) => string | undefined;
  /** The shell's environment, which takes precedence over `.env`. */
  readonly shell: Readonly<Record<string, string | undefined>>;
  /** `--env-file`. Without it, `.env` in the project's directory is read if it exists. */
  readonly envFiles?: readonly string[] | undefined;
  /**
   * True if the files were discovered rather than passed with `-f`. The working directory's `.env` then overrides the
   * project's.
   */
  readonly isChosen?: boolean;
  /** The services that the user has named. Their profiles are active. */
  readonly services?: readonly string[];
  /** `--no-deps`: the dependencies of `services` are not deployed. */
  readonly noDeps?: boolean | undefined;
  /** `--project-directory`. Defaults to the directory of the first file. */
  readonly directory?: string | undefined;
  /** `--profile`. Defaults to `COMPOSE_PROFILES`. */
  readonly profiles?: readonly string[] | undefined;
  /** The name that the user typed. It wins over `COMPOSE_PROJECT_NAME`, `name:` and `folderName`, in this order. */
  readonly name?: string | undefined;
  /** The name of the first file's directory. */
  readonly folderName: string;
}

/** A segment of a string. Joining all parts gives the full string. */
export interface Part {
  readonly text: string;
  /** Absent for literal text from the Compose file. */
  readonly variable?: Variable;
}

export interface Variable {
  readonly name: string;
  /**
   * `default` is a fallback from the Compose file, as in `${NAME:-text}`. `unset` means the text is empty because there
   * was no value. `.env` also covers `--env-file`. Two `env_file`s may give one name different values.
   */
  readonly from: 'shell' | '.env' | 'env_file' | 'default' | 'unset';
  /** False if the text is only part of the value, as when a command is split into arguments. */
  readonly whole: boolean;
}

/** Where the values of a project came from, through anchors, merges, `extends`, `include` and several files. */
export interface Sources {
  /**
   * The location of a key or list item. Implicit values, such as defaults, use their nearest ancestor's. An `env_file`
   * variable uses its line in that file.
   */
  place(path: Path): Place;
  /** The parts of the string or command argument at this path. For a number, the parts of its source text. */
  parts(path: Path): readonly Part[];
}

export interface Reading {
  readonly project: Project;
  readonly sources: Sources;
  /** The project directory. All relative paths in the result are relative to it, whichever file they came from. */
  readonly folder: string;
  /** Services that are left out because none of their profiles is active. */
  readonly inactive: readonly string[];
  /** Their configuration, without env files and defaults. */
  readonly inactiveServices?: Project['services'];
  /** Active services that a partial deployment leaves alone. Their errors are only warnings. */
  readonly unselected?: readonly string[];
}

export interface ReadResult {
  /** Absent if a finding is `refused`. */
  readonly reading?: Reading;
  readonly findings: readonly Finding[];
}
