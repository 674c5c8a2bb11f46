/** The entry point of the console's bundle. */
import './styles/tokens.css'
import './styles/base.css'
import './styles/controls.css'
import './styles/content.css'
import './styles/frame.css'
import { render } from 'preact'
import { App } from './app/app.tsx'
import { applyPreferences } from './core/preferences.ts'
import { startRouter } from './core/router.ts'

applyPreferences()
startRouter()
render(<App />, document.body)
