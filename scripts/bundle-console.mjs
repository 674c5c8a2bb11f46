/**
 * `node scripts/bundle-console.mjs [DIR]`: bundles src/console/browser into DIR/console/browser (DIR defaults to dist). The result is
 * index.html, licenses.txt, and one script, style sheet and icon in assets/, each named by a hash of its content. The pages of the manual, with their script
 * and style sheet, are in manual/.
 */
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, parse } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'
import { licenses } from './licenses.mjs'
import { renderManual } from './render-manual.mjs'

const SOURCE = fileURLToPath(new URL('../src/console/browser', import.meta.url))
const out = join(process.argv[2] ?? 'dist', 'console', 'browser')

/** Rolldown does not bundle CSS. Each file becomes an empty module, whose position gives the order of the cascade. */
const emptyCss = {
  name: 'empty-css',
  load: (id) =>
    id.endsWith('.css') ? { code: '', moduleType: 'js', moduleSideEffects: 'no-treeshake' } : null,
}

const page = await bundleOf('main.tsx')
const manual = await bundleOf('manual/main.ts')

rmSync(out, { recursive: true, force: true })
const icon = writeHashed('assets/favicon.svg', textOf(join(SOURCE, 'favicon.svg')))
const html = textOf(join(SOURCE, 'index.html'))
  .replace('"main.js"', `"${writeHashed('assets/main.js', page.script)}"`)
  .replace('"main.css"', `"${writeHashed('assets/main.css', page.style)}"`)
  .replace('"favicon.svg"', `"${icon}"`)
write('index.html', html)
write('licenses.txt', licenses('The dledger console', [...page.moduleIds, ...manual.moduleIds]))

const script = writeHashed('manual/main.js', manual.script)
const style = writeHashed('manual/main.css', manual.style)
for (const [path, content] of renderManual({ script, style, icon })) write(path, content)

async function bundleOf(entry) {
  const bundle = await rolldown({
    input: join(SOURCE, entry),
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
  const style = moduleIds
    .filter((id) => id.endsWith('.css'))
    .map(textOf)
    .join('\n')
  return { script: `/*! Third-party licenses: ../licenses.txt */\n${code}`, style, moduleIds }
}

/** Returns the path, which has the hash. */
function writeHashed(file, content) {
  const { dir, name, ext } = parse(file)
  const path = `${dir}/${name}-${createHash('sha256').update(content).digest('hex').slice(0, 12)}${ext}`
  write(path, content)
  return path
}

function write(path, content) {
  mkdirSync(dirname(join(out, path)), { recursive: true })
  writeFileSync(join(out, path), content)
}

function textOf(file) {
  return readFileSync(file, 'utf8')
}
