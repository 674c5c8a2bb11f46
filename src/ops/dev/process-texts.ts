/** The sentences about one process of the development cluster. Pure. */

/** The command that kills a process at once. */
export function killLine(pid: number, windows: boolean): string {
  return windows ? `taskkill /F /PID ${pid}` : `kill -9 ${pid}`
}

/** How a process ended. */
export function endText(name: string, pid: number, code: number | null, signal: string | null): string {
  const how = signal === null ? `exited with code ${code ?? '?'}` : `was killed by ${signal}`
  return `${name} (pid ${pid}) ${how}`
}
