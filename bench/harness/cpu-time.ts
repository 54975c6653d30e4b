// Parses the lines of /proc/PID/stat. See proc_pid_stat(5).

/** The unit of CPU times in /proc (USER_HZ). */
const TICKS_PER_SECOND = 100;

/** Returns the fields after the program's name, which start with the state. */
const fieldsOf = (stat: string): number[] =>
  stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);

export const readParentPid = (stat: string): number | undefined => fieldsOf(stat)[1];

/** Returns the user and system time of a process and of the children that it has waited for. */
export function readCpuSeconds(stat: string): number {
  const ticks = fieldsOf(stat).slice(11, 15);
  return ticks.reduce((sum, each) => sum + each, 0) / TICKS_PER_SECOND;
}
