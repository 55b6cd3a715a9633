/** The texts of `skep -h` and `skep --help`. */
import { exitMeanings } from '../core/exit-codes.ts';

export const topExamples = [
  '  $ skep host add root@host-1   # set up a host over SSH',
  '  $ skep up                     # run the Compose file of this directory',
  '  $ skep status                 # what is wrong, and what to do',
  '  $ skep logs -f web            # follow what a service writes',
  '  $ skep                        # open the terminal UI',
];

export const topShort = `Examples:
${topExamples.join('\n')}

Usage: skep VERB NAME
  look      ps, show, why, logs, top, history, events
  change    up, run, update, edit, scale, restart, stop, start, rollback, down, rm
  enter     shell, exec, cp, forward
  steer     pause, resume, cancel

Usage: skep NOUN ls|show|add|set|rm [NAME]      A plural lists: skep hosts
  work      app, volume, route, https, secret, file, task, schedule, image
  cluster   host, server, address, alert, sink, backup
  access    user, token, ctx, registry, cert

Examples of one command: skep COMMAND -h
All commands: skep --help
`;

export const topManual = `Most nouns take ls, show, add, set and rm. A plural lists: skep hosts. Lists take -w.

NAME is an application, LRP, task, schedule, volume, route or host, and NAME/INDEX is one
instance. If several things have the name, write KIND:NAME, such as app:shop or host:h1.
To look at an LRP, the beginning of its name is enough. To change something, type the whole
name. In the directory of a Compose file, the name of a service is enough, and logs, stop,
start, restart and down without a name mean its application.

Examples of one command: skep COMMAND -h. Everything about it: skep COMMAND --help

Exit status:
${exitMeanings.map(([code, meaning]) => `  ${code.padEnd(6)}  ${meaning}`).join('\n')}

Environment:
  SKEP_CONTEXT       the context to use, as 'skep ctx ls' lists them
  SKEP_CONTEXT_DATA  a whole context, as 'skep user add NAME --app APP' prints it
  SKEP_SERVER        address of the cluster's API: HOST:PORT or the path of a socket
  SKEP_NO_INPUT      1: never ask anything
  SKEP_REQUEST_ID    the id of this command in events and in the logs of the agents
  NO_COLOR           1: no colours
  FORCE_COLOR        1: colours even without a terminal`;
