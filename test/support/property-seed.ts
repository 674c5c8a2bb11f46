/** Gives property tests a fixed seed, so that a run is reproducible. `PROPERTY_SEED` selects another. */
import { configureGlobal } from 'fast-check'

configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) })
