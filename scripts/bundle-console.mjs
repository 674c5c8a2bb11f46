/**
 * `node scripts/bundle-console.mjs [DIR]`: bundles src/console/browser into DIR/console/browser (DIR defaults to dist). The result is
 * index.html, licenses.txt, and one script, style sheet and icon in assets/, each named by a hash of its content.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, parse } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'

const SOURCE = fileURLToPath(new URL('../src/console/browser', import.meta.url))
const out = join(process.argv[2] ?? 'dist', 'console', 'browser')

/** Rolldown does not bundle CSS. Each file becomes an empty module, whose position gives the order of the cascade. */
const emptyCss = {
  name: 'empty-css',
  load: (id) =>
    id.endsWith('.css') ? { code: '', moduleType: 'js', moduleSideEffects: 'no-treeshake' } : null,
}

const bundle = await rolldown({
  input: join(SOURCE, 'main.tsx'),
  platform: 'browser',
  tsconfig: join(SOURCE, 'tsconfig.json'),
  plugins: [emptyCss],
  onLog(level, log, report) {
    // An import of one of Node's modules would otherwise fail only in the browser.
    report(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log)
  },
})
// One file, so that an open page needs nothing more from a member that has stopped or been upgraded.
const { output } = await bundle.generate({ format: 'esm', minify: true, codeSplitting: false })
const [{ code, moduleIds }] = output

const assets = {
  'main.js': `/*! Third-party licenses: ../licenses.txt */\n${code}`,
  'main.css': moduleIds
    .filter((id) => id.endsWith('.css'))
    .map(textOf)
    .join('\n'),
  'favicon.svg': textOf(join(SOURCE, 'favicon.svg')),
}

rmSync(out, { recursive: true, force: true })
mkdirSync(join(out, 'assets'), { recursive: true })
let html = textOf(join(SOURCE, 'index.html'))
for (const [file, content] of Object.entries(assets)) {
  const { name, ext } = parse(file)
  const path = `assets/${name}-${createHash('sha256').update(content).digest('hex').slice(0, 12)}${ext}`
  writeFileSync(join(out, path), content)
  html = html.replace(`"${file}"`, `"${path}"`)
}
writeFileSync(join(out, 'index.html'), html)
writeFileSync(join(out, 'licenses.txt'), licenses(moduleIds))

/** The license of every package that has a module in the bundle. */
function licenses(ids) {
  const roots = ids.flatMap(
    (id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll('\\', '/')) ?? [],
  )
  const notices = [...new Set(roots)]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((root) => {
      const { name, version } = JSON.parse(textOf(join(root, 'package.json')))
      const file = readdirSync(root).find((entry) => /^licen[cs]e/i.test(entry))
      if (file === undefined) throw new Error(`the bundled package ${name} has no license file`)
      return `${name} ${version}\n\n${textOf(join(root, file)).trim()}\n`
    })
  return ['The dledger console includes the following software.\n', ...notices].join(
    `\n${'-'.repeat(80)}\n\n`,
  )
}

function textOf(file) {
  return readFileSync(file, 'utf8')
}
