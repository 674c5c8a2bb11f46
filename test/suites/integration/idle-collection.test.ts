import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { projectFolder } from '../../../harness/processes.ts'

const MODULE = pathToFileURL(join(projectFolder(), 'src/member/memory/process-memory.ts'))
const FLAGS = ['--allow-natives-syntax', '--no-memory-reducer', '--input-type=module']
/** Optimizes a function for objects that then die. Once garbage has been freed, prints whether it is still optimized. */
const SCRIPT = `
import { PROCESS_MEMORY } from '${MODULE.href}'
globalThis.Call = class { constructor(id) { this.id = id } }
globalThis.serve = (call) => call.id + 1
globalThis.registry = new FinalizationRegistry(() => {
  console.log(%ActiveTierIsTurbofan(serve))
  clearInterval(alive)
})
const alive = setInterval(() => {}, 25)
setImmediate(() => {
  %PrepareFunctionForOptimization(serve);
  for (let id = 0; id < 20; id++) serve(new Call(id));
  %OptimizeFunctionOnNextCall(serve);
  serve(new Call(0))
  registry.register({}, 0)
  setImmediate(() => PROCESS_MEMORY.collectIncrementally(true))
})`

test('the collection of a quiet server frees garbage, keeps optimized code and prints no warning', async () => {
  const output = await promisify(execFile)(process.execPath, [...FLAGS, '--eval', SCRIPT])
  expect(output).toEqual({ stdout: 'true\n', stderr: '' })
})
