/**
 * `node scripts/bundle.mjs DIR`: bundles the compiled modules in DIR into a few files for each binary. Unbundled, Node
 * spends a third of a member's startup time resolving and reading 450 modules.
 *
 * V8 keeps the source text of every loaded file in its heap, at two bytes a character if one of them is not Latin-1.
 * So the bundles have no comments and only ASCII, and each has only the code that its own binary uses. Names and line
 * breaks stay, for stack traces.
 */
import { join } from 'node:path'
import { rolldown } from 'rolldown'

const PROGRAMS = ['dledger', 'dledger-cli']
/** Other packages stay external. Imported whole, zod loads every locale and its JSON Schema converters. */
const INLINED = ['zod']

// Bundles are written beside the entry points, so that module-relative paths, such as to .proto files, still resolve.
const dir = join(process.argv[2] ?? 'dist', 'cli')
for (const name of PROGRAMS) {
  const bundle = await rolldown({
    input: { [name]: join(dir, `${name}.js`) },
    platform: 'node',
    external: (id) => /^[^./]/.test(id) && !/^[A-Z]:/.test(id) && !INLINED.includes(id),
  })
  await bundle.write({
    dir,
    format: 'esm',
    chunkFileNames: '[name]-[hash].js',
    sourcemap: true,
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  })
}
