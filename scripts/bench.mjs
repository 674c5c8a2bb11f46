/** `npm run bench -- NAME`: sets the project up, compiles the benchmarks and runs one. */
import { compileTool, runNode, setUp } from './setup.mjs'

setUp()
compileTool(['bench'], ['src', 'harness', 'bench'], 'dist-bench')
process.exitCode = runNode(['dist-bench/bench/main.js', ...process.argv.slice(2)])
