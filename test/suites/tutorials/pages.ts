/** The tutorials and their code blocks. */
import { textOf } from '../../support/tree.ts'

/** The program of each tutorial, in its directory below examples/tutorial. */
export const PROGRAMS: Readonly<Record<string, string>> = {
  java: 'Tutorial.java',
  go: 'main.go',
  python: 'tutorial.py',
  node: 'tutorial.mjs',
  http: 'tutorial.php',
}

export interface Block {
  readonly language: string
  readonly code: string
  /** The file in which the reader is told to save the block, if it is a complete program. */
  readonly file: string | undefined
  /** The `text` block that follows, which shows what the commands print. */
  readonly output: string | undefined
}

export function blocksOf(tutorial: string): Block[] {
  const blocks = textOf(`docs/tutorials/${tutorial}.md`).matchAll(
    /(?:Save this in `([^`]+)` as `([^`]+)`:\s+)?```(\w+)\n(.*?)```(?:\s+```text\n(.*?)```)?/gs,
  )
  return [...blocks].map(([, directory, name, language = '', code = '', output]) => ({
    language,
    code,
    file: name && `${directory}/${name}`,
    output,
  }))
}
