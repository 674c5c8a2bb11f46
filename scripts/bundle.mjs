/**
 * `node scripts/bundle.mjs DIR`: bundles the compiled modules in DIR into a few files for each binary. Unbundled, Node
 * spends a third of a member's startup time resolving and reading 450 modules. Packages stay external.
 */
import { join } from 'node:path'
import { rolldown } from 'rolldown'

const PROGRAMS = ['dledger', 'dledger-cli']

// Bundles are written beside the entry points, so that module-relative paths, such as to .proto files, still resolve.
const folder = join(process.argv[2] ?? 'dist', 'cli')
const bundle = await rolldown({
  input: Object.fromEntries(PROGRAMS.map((name) => [name, join(folder, `${name}.js`)])),
  platform: 'node',
  external: (id) => /^[^./]/.test(id) && !/^[A-Z]:/.test(id),
})
await bundle.write({ dir: folder, format: 'esm', chunkFileNames: '[name]-[hash].js', sourcemap: true })
