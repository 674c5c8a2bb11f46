/** The code blocks of the tutorial, as the reader of each language meets them. */
import { textOf } from '../../support/tree.ts'

/** The program of each variant of the tutorial, in its directory below examples/tutorial. */
export const PROGRAMS: Readonly<Record<string, string>> = {
  java: 'Tutorial.java',
  go: 'main.go',
  python: 'tutorial.py',
  node: 'tutorial.mjs',
  http: 'tutorial.php',
}

/** The sections that only some variants have, by heading. Every other section is common to all. */
const VARIANTS_OF_SECTION: Readonly<Record<string, readonly string[]>> = {
  Java: ['java'],
  Go: ['go'],
  Python: ['python'],
  Node: ['node'],
  HTTP: ['http'],
  'Send with a transaction': ['java', 'go', 'python', 'node'],
  'Send with an outbox': ['http'],
  'With curl and PHP': ['http'],
}

export interface Block {
  readonly heading: string
  readonly language: string
  readonly code: string
  /** The file in which the reader is told to save the block, if it is a complete program. */
  readonly file: string | undefined
  /** The `text` block that follows, which shows what the commands print. */
  readonly output: string | undefined
}

export function blocksOf(variant: string): Block[] {
  return allBlocks().filter(({ heading }) => VARIANTS_OF_SECTION[heading]?.includes(variant) ?? true)
}

export function allBlocks(): Block[] {
  const sections = textOf('docs/tutorial.md').split(/^##+ /m)
  return sections.flatMap((section) => {
    const [heading = ''] = section.split('\n')
    const blocks = section.matchAll(
      /(?:Save this in `([^`]+)` as `([^`]+)`:\s+)?```(\w+)\n(.*?)```(?:\s+```text\n(.*?)```)?/gs,
    )
    return [...blocks].map(([, directory, name, language = '', code = '', output]) => ({
      heading,
      language,
      code,
      file: name && `${directory}/${name}`,
      output,
    }))
  })
}
