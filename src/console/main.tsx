/** The entry point of the console's bundle. */
import './styles/tokens.css'
import { render } from 'preact'
import { App } from './app/app.tsx'
import { loadSession } from './core/api.ts'
import { applyPreferences } from './core/preferences.ts'
import { startRouter } from './core/router.ts'

applyPreferences()
startRouter()
await loadSession()
render(<App />, document.body)
