/** The port through which a procedure informs and asks the person who runs it. The CLI connects it to the terminal. */
import type { Advice } from '../health/advice/next-step.ts'

export interface Operator {
  /** Reports a step of a plan, or a step that was done. A procedure returns its result, and the caller prints that. */
  report(text: string): void
  /** Reports what is not part of the work's record, such as a warning. `text` includes the sentences of `advice`. */
  note(text: string, advice?: Advice): void
  startProgress(): Progress
  /** Whether a person can answer `confirm`. */
  readonly isInteractive: boolean
  /** Asks a question whose default answer is no. */
  confirm(question: string): Promise<boolean>
}

/** A progress display. Its opener ends it, directly or with `using`. */
export interface Progress extends Disposable {
  /** Sets the current state, such as `Saving: 12 MiB`. It is displayed at a limited rate, so call it freely. */
  update(text: string): void
  /** Removes the display. */
  end(): void
}
