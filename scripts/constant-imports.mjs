/**
 * A rolldown plugin for CommonJS output. A chunk reaches another through a getter at every use, as in `require_a.b`, which
 * a server's hot paths should avoid. The plugin copies each export that cannot change to a constant, `require_a$b`.
 *
 * A second bundle of ES modules for the servers would add a fifth to the size of the package.
 */
import { posix } from 'node:path'

const REQUIRE_LINE = /^const ([\w$]+) = require\("(\.\/[^"]+)"\);$/gm
const GETTER =
  /^Object\.defineProperty\(exports, ["']([\w$]+)["'], \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);/gm
/** An entry chunk assigns the exports that the bundler knows to be constant. */
const ASSIGNED = /(?<=^exports\.)[\w$]+(?= = [\w$]+;$)/gm
/** The bundler writes a class as a `var`. Other variables may be assigned later. */
const CONSTANT = /(?<=^(?:const|class|(?:async )?function\*?) )[\w$]+|(?<=^var )[\w$]+(?= = class\b)/gm

export const constantImports = {
  name: 'constant-imports',
  generateBundle(_options, files) {
    const chunks = Object.values(files).filter(({ type }) => type === 'chunk')
    const constants = new Map(chunks.map(({ fileName, code }) => [fileName, constantExportsOf(code)]))
    for (const chunk of chunks) {
      // In a cycle, a chunk would copy exports that do not exist yet.
      if (dependenciesOf(chunk, files).has(chunk.fileName)) continue
      chunk.code = withConstantImports(chunk.code, (path) => constants.get(posix.normalize(path)))
    }
  },
}

/** Returns the names of the exports of a chunk that never change. */
function constantExportsOf(code) {
  const constants = new Set(code.match(CONSTANT))
  const getters = [...code.matchAll(GETTER)].flatMap(([, name, local]) => (constants.has(local) ? name : []))
  return new Set([...getters, ...(code.match(ASSIGNED) ?? [])])
}

/** Each new name is as long as the lookup, and is declared at the end of a line, so the source map stays valid. */
function withConstantImports(code, constantsOf) {
  const imports = new Map(
    [...code.matchAll(REQUIRE_LINE)].map(([, binding, path]) => [
      binding,
      { constants: constantsOf(path), used: new Set() },
    ]),
  )
  return code
    .replaceAll(/(?<![\w$])(require_[\w$]+)\.([\w$]+)/g, (lookup, binding, name) => {
      const imported = imports.get(binding)
      if (!imported?.constants.has(name)) return lookup
      imported.used.add(name)
      return `${binding}$${name}`
    })
    .replaceAll(REQUIRE_LINE, (line, binding) => {
      const copies = [...imports.get(binding).used].map((name) => `${binding}$${name} = ${binding}.${name}`)
      return copies.length === 0 ? line : `${line} const ${copies.join(', ')};`
    })
}

/** The file names of the chunks that `chunk` loads at once, directly or not. */
function dependenciesOf(chunk, files) {
  const names = new Set(chunk.imports)
  for (const name of names) for (const next of files[name]?.imports ?? []) names.add(next)
  return names
}
