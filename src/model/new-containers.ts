/** Whether a cell's engine can start new containers. Kept separate from the schemas, which the CLI does not load. */
import type { HostProblem, HostProblemCode } from './host-problem.ts';

const takingNothing: readonly string[] = [
  'disk.files',
  'disk.readonly',
  'disk.failing',
] satisfies HostProblemCode[];

/** Returns why the engine cannot create containers, or undefined if it can. Running containers are unaffected. */
export function noNewContainers(problems: readonly HostProblem[] = []): string | undefined {
  if (problems.some(({ code }) => code === 'network.docker'))
    return "Docker's firewall rules are missing (run 'systemctl restart docker' on that host)";
  const disk = problems.find(
    ({ code, figure, ofEngine }) =>
      ofEngine === true && (takingNothing.includes(code) || (code === 'disk.full' && figure === 0)),
  );
  return disk && `the disk at ${disk.path} cannot store new containers`;
}
