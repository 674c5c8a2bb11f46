/** The script of the manual's pages, which take the console's theme. */
import '../styles/tokens.css'
import '../styles/base.css'
import './manual.css'
import { applyPreferences } from '../core/preferences.ts'

applyPreferences()
// The manual is in English, whatever the language of the console.
document.documentElement.lang = 'en'
