/** An operator that keeps what it is told, and cannot be asked. */
import type { Operator } from '../../src/ops/operator.ts'

export function recordingOperator(): Operator & Record<'reports' | 'notes' | 'progress', string[]> {
  const [reports, notes, progress]: [string[], string[], string[]] = [[], [], []]
  return {
    reports,
    notes,
    progress,
    report: (text) => void reports.push(text),
    note: (text) => void notes.push(text),
    startProgress: () => ({ update: (text) => void progress.push(text), end() {}, [Symbol.dispose]() {} }),
    isInteractive: false,
    confirm: async () => false,
  }
}
