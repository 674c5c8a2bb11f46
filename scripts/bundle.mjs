/**
 * `node scripts/bundle.mjs DIR`: bundles the compiled modules in DIR and their libraries into a few files for each
 * command. Unbundled, Node spends most of a start resolving and reading modules.
 *
 * V8 keeps the source text of every loaded file in its heap, at two bytes a character if one of them is not Latin-1.
 * So the bundles have no comments and only ASCII, and each has only the code that its own binary uses. Names and line
 * breaks stay, for stack traces. The package also ships each library whole, with its license and its data files.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, relative, resolve } from 'node:path'
import { rolldown } from 'rolldown'

/** No process needs these packages to start. */
const EXTERNAL =
  /^(?:@hono\/node-server|aws4|dns-packet|hono|https-proxy-agent|lz4-napi|prom-client|ws|zstddec)(?:\/|$)/

/** Libraries find their .proto files and native addons through `__dirname`, so it must name the installed directory. */
const installedDirname = {
  name: 'installed-dirname',
  transform: {
    filter: { id: /node_modules/, code: '__dirname' },
    handler(code, id) {
      const [, name] = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(id.replaceAll('\\', '/'))
      const fromMain = JSON.stringify(relative(createRequire(id).resolve(name), dirname(id)))
      const installed = `require('node:path').join(require.resolve('${name}'), ${fromMain})`
      // The call is as long as the name that it replaces, so the source map stays valid.
      return {
        code: `${code.replaceAll('__dirname', '__where()')}\nfunction __where() { return ${installed} }`,
        map: null,
      }
    },
  },
}

/** Jest's fake timers also hold back `process.nextTick`, without which grpc-js completes no call. */
const REAL_TICKS = {
  transform: { define: { 'process.nextTick': '__nextTick' } },
  intro: "const __nextTick = require('node:vm').runInThisContext('process.nextTick');",
}

// Bundles are written beside the entry points, so that module-relative paths, such as to .proto files, still resolve.
const dir = resolve(process.argv[2] ?? 'dist', 'cli')
// CommonJS starts faster, but reaches other chunks through property lookups, which a server's hot paths should avoid.
await bundle('dledger', join(dir, 'dledger.js'), 'esm')
await bundle('dledger-cli', join(dir, 'dledger-cli.js'), 'cjs')
await bundle('x509', '@peculiar/x509', 'cjs')
const testing = join(dir, '../testing')
for (const name of ['worker', 'dev-entry'])
  await bundle(name, join(testing, `${name}.js`), 'cjs', { out: testing })
// The exported modules are also bundled for loaders that cannot `require` an ES module, such as Jest's.
for (const out of [join(dir, '../client'), testing]) {
  await bundle('index', join(out, 'index.js'), 'cjs', { out, ...REAL_TICKS })
  declareForCommonJs(join(out, 'index'))
}

/** Copies the declarations of a module and of its imports to .d.cts files, which TypeScript lets CommonJS code import. */
function declareForCommonJs(module) {
  if (existsSync(`${module}.d.cts`)) return
  const imports = /(?<=['"])(\.\.?\/[\w./-]+)\.[jt]s(?=['"])/g
  const text = readFileSync(`${module}.d.ts`, 'utf8')
  writeFileSync(`${module}.d.cts`, text.replaceAll(imports, '$1.cjs'))
  for (const [, path] of text.matchAll(imports)) declareForCommonJs(join(dirname(module), path))
}

async function bundle(name, entry, format, { out = dir, transform, intro } = {}) {
  const extension = format === 'cjs' ? 'cjs' : 'js'
  const build = await rolldown({
    input: { [name]: entry },
    // Chunk hashes cover the module paths, which must not include the name of the temporary build directory.
    cwd: dir,
    platform: 'node',
    // grpc-js needs the loader only for services that no program offers.
    external: (id, importer) =>
      EXTERNAL.test(id) || (id === '@grpc/proto-loader' && importer.includes('grpc-js')),
    // Otherwise one constant from an index module would load every module behind it.
    treeshake: { moduleSideEffects: (id) => id.includes('node_modules') },
    plugins: [installedDirname],
    transform,
  })
  await build.write({
    dir: out,
    intro,
    format,
    strict: true,
    entryFileNames: `[name].${extension}`,
    chunkFileNames: `[name]-[hash].${extension}`,
    // What every command loads goes into one file. Otherwise each on-demand import splits it further.
    codeSplitting: name !== 'dledger-cli' || { groups: [{ name: 'common', tags: ['$initial'] }] },
    sourcemap: true,
    sourcemapExcludeSources: true,
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  })
}
