/**
 * `node scripts/bundle.mjs DIR [PREVIOUS]`: bundles the `src` beside DIR and its libraries into a few files for each
 * command. Unbundled, Node spends most of a start resolving and reading modules. Unchanged parts are copied from PREVIOUS.
 *
 * V8 keeps the source text of every loaded file in its heap, at two bytes a character if one of them is not Latin-1.
 * So the bundles have no comments and only ASCII, and each has only the code that its own binary uses. Names and line
 * breaks stay, for stack traces.
 *
 * The package has only the bundles, so a library is a runtime dependency only if it is `EXTERNAL`, reads its own files
 * or is loaded by name at run time. src/bundled/package.json declares the others.
 * DIR/licenses.txt has the licenses of the bundled libraries.
 *
 * The bundler drops a module of `src` whose exports are unused, so no module may be imported only for its side effects.
 * A change in node_modules takes effect only after `dist` is deleted.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, parse, relative } from 'node:path'
import { rolldown } from 'rolldown'
import { transformSync } from 'rolldown/utils'
import { buildPart, DIST } from './build-part.mjs'
import { constantImports } from './constant-imports.mjs'
import { writeDeclarations } from './declarations.mjs'
import { licenses } from './licenses.mjs'

/** No process needs these packages to start. */
const EXTERNAL = /^(?:aws4|dns-packet|lz4-napi|ws)(?:\/|$)/

/** Many commands use these small modules, each of which would be a chunk. */
const HELPERS = /[/\\](?:shell-word|byte-text|suggest|whole-option|duration-option|ops[/\\]format)\.ts$/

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

/** grpc-js needs the loader only for services that no program offers. */
const externalLoader = {
  name: 'external-loader',
  resolveId: {
    filter: { id: /^@grpc\/proto-loader$/ },
    handler: (id, importer) => (importer.includes('grpc-js') ? { id, external: true } : null),
  },
}

/** Jest's fake timers also hold back `process.nextTick`, without which grpc-js completes no call. */
const REAL_TICKS = {
  define: { 'process.nextTick': '__nextTick' },
  intro: "const __nextTick = require('node:vm').runInThisContext('process.nextTick');",
}

/** The fake timers of node:test replace the exports of the timer modules, so a bundle copies them at load, as `import` does. */
const realTimers = {
  name: 'real-timers',
  // Each call has a line of its own above the modules, so the source map stays valid.
  renderChunk: (code) => ({
    code: code.replaceAll(/(?<=^let \w+ = )require\("node:timers(?:\/promises)?"\)/gm, '{ ...$& }'),
    map: null,
  }),
}

/** Cached code cannot use `import()`, so bin/run-bundle.cjs imports packages for it. */
const packageImports = {
  name: 'package-imports',
  // The new name is as long as the keyword, so the source map stays valid.
  renderChunk: (code) => ({ code: code.replaceAll(/(?<![\w$.])import(?=\(")/g, '__load'), map: null }),
}

const PROJECT = dirname(DIST)
const SOURCE = join(PROJECT, 'src')

/** Applications bundle the client again, so its bundle names no file and no package. */
const selfContained = {
  name: 'self-contained',
  resolveId(id) {
    if (id === 'level') return join(SOURCE, 'client/spool/installed-level.ts')
    // grpc-js needs the loader only for channelz and load reports, which the client does not use.
    return id === '@grpc/proto-loader' ? '\0empty' : null
  },
  load: (id) => (id === '\0empty' ? 'module.exports = {}' : null),
}

/** `dledger-cli` starts no gRPC server, and the bundler cannot drop an unused part of a CommonJS library. */
const withoutGrpcServer = {
  name: 'without-grpc-server',
  load: {
    filter: { id: /@grpc[/\\]grpc-js[/\\]build[/\\]src[/\\]server\.js$/ },
    handler: () => 'module.exports = {}',
  },
}

const PARTS = {
  dledger: (part) => bundleProgram(part, 'dledger'),
  'dledger-cli': (part) => bundleProgram(part, 'dledger-cli', withoutGrpcServer),
  async certificates(part) {
    await bundle(part, 'cli/reflect.cjs', { entry: 'reflect-metadata' })
    await bundle(part, 'cli/x509.cjs', { entry: '@peculiar/x509' })
  },
  'fault-script': (part) => bundle(part, 'cli/dev/fault-script.js'),
  // Deployed programs read the format level of an archive from this file (src/ops/deploy/release/release-level.ts).
  levels(part) {
    const file = join(SOURCE, 'broker/machine/levels.ts')
    part.write('broker/machine/levels.js', transformSync(file, part.read(file)).code)
  },
  async testing(part) {
    await bundle(part, 'testing/worker.cjs')
    await bundle(part, 'testing/dev-entry.cjs')
    await bundleExport(part, 'testing', installedDirname)
  },
  async client(part) {
    await bundleExport(part, 'client', selfContained, { external: [], codeSplitting: false })
    part.write('client/licenses.txt', licenses('The dledger client', part.libraries))
  },
  declarations: (part) => writeDeclarations(part, SOURCE, ['client/index', 'testing/index']),
}

const libraries = []
for (const [name, make] of Object.entries(PARTS)) libraries.push(...(await buildPart(name, make)))
writeFileSync(join(DIST, 'licenses.txt'), licenses('dledger', libraries))

/** Only CommonJS can use the code cache. The ES module starts the program without its launcher. */
async function bundleProgram(part, name, ...plugins) {
  await bundle(part, `cli/${name}.cjs`, {
    // What every command loads goes into one file. Otherwise each on-demand import splits it further.
    codeSplitting: {
      groups: [
        { name: 'common', tags: ['$initial'] },
        { name: 'helpers', test: HELPERS },
      ],
    },
    plugins: [installedDirname, packageImports, constantImports, ...plugins],
    intro: 'const __load = module.importPackage ?? ((name) => import(name));',
  })
  part.write(`cli/${name}.js`, `import './${name}.cjs'\n`)
}

/**
 * Bundles an exported module as CommonJS, because some loaders, such as Jest's, cannot `require` an ES module. The ES
 * module re-exports the bundle, so `import` and `require` give the same classes. Such loaders also parse the bundle
 * themselves, so it has no syntax that is newer than ES2025.
 */
async function bundleExport(part, directory, plugin, options) {
  const file = `${directory}/index.cjs`
  await bundle(part, file, { plugins: [plugin, realTimers], target: 'es2025', ...REAL_TICKS, ...options })
  const names = readFileSync(join(DIST, file), 'utf8').match(/(?<=^exports\.)\w+/gm)
  part.write(`${directory}/index.js`, `export { ${names.join(', ')} } from './index.cjs'\n`)
}

/**
 * Writes the bundle `file`, whose extension gives the format. Its default entry has the same path in `src`, so that
 * module-relative paths, such as to .proto files, still resolve.
 */
async function bundle(part, file, options = {}) {
  const { dir, name, ext: extension } = parse(file)
  const { entry = join(SOURCE, dir, `${name}.ts`), target = 'esnext', define = {} } = options
  const { external = EXTERNAL, plugins = [installedDirname], codeSplitting = true } = options
  // The options are patterns and not functions, because a call from the bundler's threads for each import is slow.
  await using build = await rolldown({
    input: { [name]: entry },
    // Chunk hashes cover the module paths, which must not include the place of the checkout.
    cwd: PROJECT,
    // Unlike Node's type stripping, the bundler follows `useDefineForClassFields`.
    tsconfig: join(PROJECT, 'tsconfig.json'),
    platform: 'node',
    external,
    // Otherwise one constant from an index module would load every module behind it. @exodus/bytes has such a module too.
    treeshake: {
      moduleSideEffects: [
        { test: /@exodus/, sideEffects: false },
        { test: /node_modules/, sideEffects: true },
        { test: /./, sideEffects: false },
      ],
    },
    // The unused modules behind an index module are not even read, so an edit to one leaves the part as it is.
    experimental: { lazyBarrel: true },
    plugins: [...plugins, externalLoader, part.plugin],
    transform: { target, define },
  })
  const { output } = await build.write({
    dir: join(DIST, dir),
    intro: options.intro,
    format: extension === '.cjs' ? 'cjs' : 'esm',
    strict: true,
    entryFileNames: `[name]${extension}`,
    chunkFileNames: `[name]-[hash]${extension}`,
    codeSplitting,
    sourcemap: true,
    sourcemapExcludeSources: true,
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  })
  part.addBundle(dir, output)
}
