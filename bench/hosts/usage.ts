/** Measures the CPU time and memory of processes on rig hosts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { rootOf } from './rig.ts';

const pathOf = (host: string, program: string, file: string): string =>
  `${rootOf(host)}/proc/${readFileSync(`${rootOf(host)}/run/${program}.pid`, 'utf8').trim()}/${file}`;

/** Linux reports CPU time in hundredths of a second. */
const secondsOf = (ticks: readonly (string | undefined)[]): number =>
  ticks.reduce((sum, one) => sum + Number(one), 0) / 100;

/** Includes children that have exited. */
function cpuOf(hosts: readonly string[], program: string): number {
  const fieldsOn = (host: string) => readFileSync(pathOf(host, program, 'stat'), 'utf8').split(') ')[1] ?? '';
  return secondsOf(hosts.flatMap((host) => fieldsOn(host).split(' ').slice(11, 15)));
}

/** Returns a function that reports a breakdown of all CPU time since this call. */
export function watchCpu(hosts: readonly string[]): () => string {
  const read = () => {
    const [, user, nice, system, idle, disk, hard, soft] = readFileSync('/proc/stat', 'utf8').split(/\s+/);
    const [agents, dockerd] = [cpuOf(hosts, 'agent'), cpuOf(hosts, 'docker')];
    const others = secondsOf([user, nice, system, hard, soft]) - agents - dockerd;
    return Object.entries({ agents, dockerd, others, idle: secondsOf([idle, disk]) });
  };
  const before = new Map(read());
  return () =>
    read()
      .map(([who, seconds]) => `${who} ${(seconds - (before.get(who) ?? 0)).toFixed(1)}`)
      .join(', ');
}

/** Returns the peak memory of the process in /run/PROGRAM.pid, or 0 if it is not running. */
export function peakMb(host: string, program: string): number {
  try {
    const status = readFileSync(pathOf(host, program, 'status'), 'utf8');
    return Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1_024;
  } catch {
    return 0;
  }
}

export const forgetPeak = (host: string, program: string): void =>
  writeFileSync(pathOf(host, program, 'clear_refs'), '5');

/** Like `peakMb`, for a program that exits when `work` finishes. */
export async function peakMbDuring(work: Promise<unknown>, host: string, program: string): Promise<number> {
  const ended = work.then(() => true);
  let peak = 0;
  while (!(await Promise.race([ended, sleep(50, false)]))) peak = Math.max(peak, peakMb(host, program));
  return peak;
}
