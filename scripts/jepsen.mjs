/** `npm run jepsen -- --time 60 --seed 7`: sets the project up, compiles the runner and runs it. */
import { compileTool, ROOT, setUp } from './setup.mjs'

setUp()
compileTool(['jepsen-like', 'bench'], ['src', 'harness', 'bench', 'jepsen-like'], 'dist-jepsen')
process.chdir(ROOT)
// Runs in this process, so that signals reach the runner.
await import('../dist-jepsen/jepsen-like/main.js')
