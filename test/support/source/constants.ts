/** Evaluates the numeric constants of `src`. Many are private to their modules, so they are read from the source text. */
import { runInNewContext } from 'node:vm'
import { filesBelow, textOf } from '../tree.ts'

const LIMITS = 'src/base/limits.ts'

const constants = filesBelow(['src']).flatMap((path) =>
  [...textOf(path).matchAll(/^(?:export )?const ([A-Z_]+)(?:: number)? = (.+)$/gm)].map(
    ([, name = '', expression = '']) => ({ path, name, expression }),
  ),
)

/** `reference` is `NAME` or `module:NAME`. A name that several modules define means the one in `home`, or else in `LIMITS`. */
export function constantOf(reference: string, home = LIMITS): number {
  const [name, module] = reference.split(':').reverse()
  const found = constants.filter(
    (one) => one.name === name && (module === undefined || one.path.endsWith(`/${module}.ts`)),
  )
  const inFile = (file: string) => found.find(({ path }) => path === file)
  const constant = found.length === 1 ? found[0] : (inFile(home) ?? inFile(LIMITS))
  if (constant === undefined) throw new Error(`${found.length} constants match ${reference}`)
  const arithmetic = constant.expression.replace(
    /\b[A-Z][A-Z_]+/g,
    (used) => `${constantOf(used, constant.path)}`,
  )
  return Number(runInNewContext(arithmetic)) * (reference.includes('_SECONDS') ? 1000 : 1)
}
