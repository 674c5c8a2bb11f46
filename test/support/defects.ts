/** Observes the defects that fail requests. */
import { onTestFinished } from 'vitest'
import { onDefect } from '../../src/base/health/defects.ts'
import { messageOf } from '../../src/base/errors.ts'

/** Returns a list that receives the message of each defect until the end of the test. */
export function recordDefects(): string[] {
  const messages: string[] = []
  onTestFinished(onDefect((error) => messages.push(messageOf(error))))
  return messages
}
