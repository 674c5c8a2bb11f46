/** `npm run jepsen -- --time 60 --seed 7`: sets the project up, compiles the runner and becomes it. */
import { compileTool, ROOT, setUp } from './setup.mjs'

setUp()
compileTool(['jepsen-like', 'bench'], ['src', 'bench', 'jepsen-like', 'test/support'], 'dist-jepsen')
process.chdir(ROOT)
// Not a process of its own: a signal that this one gets is for the runner.
await import('../dist-jepsen/jepsen-like/main.js')
