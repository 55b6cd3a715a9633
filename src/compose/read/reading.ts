/** What the reader takes and what it gives. */
import type { Finding, Path, Place } from './finding.ts';
import type { Project } from './project.ts';

/** No Compose file or env file may be larger. The shell checks this before it loads a file. */
export const maxFileBytes = 1024 * 1024;

export interface ReadRequest {
  /** The Compose files. A later one overrides an earlier one. */
  readonly files: readonly string[];
  /** The text of a file, or undefined if there is none. If it throws, the error's message becomes a finding. */
  readonly read: (path: string) => string | undefined;
  /** The variables of the shell. They win over `.env`. */
  readonly shell: Readonly<Record<string, string | undefined>>;
  /** `--env-file`. Without it, `.env` in the project's directory is read if it exists. */
  readonly envFiles?: readonly string[] | undefined;
  /** `true`: `-f` has not named the files. Then the `.env` of the working directory wins over that of the project. */
  readonly isChosen?: boolean;
  /** The services that the user has named. Their profiles are active. */
  readonly services?: readonly string[];
  /** `--no-deps`: the dependencies of `services` are not deployed. */
  readonly noDeps?: boolean | undefined;
  /** `--project-directory`. Defaults to the directory of the first file. */
  readonly directory?: string | undefined;
  /** `--profile`. Without it, `COMPOSE_PROFILES` counts. */
  readonly profiles?: readonly string[] | undefined;
  /** The name that the user typed. It wins over `COMPOSE_PROJECT_NAME`, `name:` and `folderName`, in this order. */
  readonly name?: string | undefined;
  /** The name of the first file's directory. */
  readonly folderName: string;
}

/** A piece of a string. The texts of all parts, joined, are the string. */
export interface Part {
  readonly text: string;
  /** Absent for text that stands in the Compose file. */
  readonly variable?: Variable;
}

export interface Variable {
  readonly name: string;
  /**
   * `default`: the text stands in the Compose file, as in `${NAME:-text}`. `unset`: nobody gave a value, and the text is
   * empty. `.env` also stands for `--env-file`. Two `env_file`s may give one name different values.
   */
  readonly from: 'shell' | '.env' | 'env_file' | 'default' | 'unset';
  /** False if the text is only a piece of the value, as when a command was split into words inside it. */
  readonly whole: boolean;
}

/** Where the values of a project came from, through anchors, merges, `extends`, `include` and several files. */
export interface Sources {
  /**
   * The line of a key or list item. A value that no file spells out, such as a default, has the place of the nearest
   * value above it. A variable of an `env_file` has its line in that file.
   */
  place(path: Path): Place;
  /** The parts of the string at this path, also of one word of a command. For a number: those of the text it was read from. */
  parts(path: Path): readonly Part[];
}

export interface Reading {
  readonly project: Project;
  readonly sources: Sources;
  /** The directory of the first file. Relative paths in the project start there, whichever file named them. */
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
