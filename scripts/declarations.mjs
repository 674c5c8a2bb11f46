/**
 * Writes the type declarations of the package's exports. Each is derived from its own source file, without the
 * compiler, so every export in these files needs an explicit type.
 */
import { join, posix } from 'node:path'
import { isolatedDeclarationSync } from 'rolldown/experimental'

const IMPORTS = /(?<=['"])(\.\.?\/[\w./-]+)\.ts(?=['"])/g
/** The emitter drops these lines, which load the libraries that an application's `target` may lack. */
const REFERENCES = /^\/\/\/ <reference .*\n/gm

/**
 * Declares the modules `entries` and those that their declarations import. An entry is a path below `source`, without
 * its extension. TypeScript lets CommonJS code import only the .d.cts copies.
 */
export function writeDeclarations(part, source, entries) {
  const modules = new Set(entries)
  for (const module of modules) {
    const file = join(source, `${module}.ts`)
    const text = part.read(file)
    const { code, errors } = isolatedDeclarationSync(file, text)
    if (errors.length > 0) throw new Error(errors.map(({ message }) => `${file}: ${message}`).join('\n'))
    const declaration = [...(text.match(REFERENCES) ?? []), code].join('')
    part.write(`${module}.d.ts`, declaration)
    part.write(`${module}.d.cts`, declaration.replaceAll(IMPORTS, '$1.cjs'))
    for (const [, path] of code.matchAll(IMPORTS)) modules.add(posix.join(posix.dirname(module), path))
  }
}
