/** The npm packages of a build of another commit. */
import { execFileSync } from 'node:child_process'

/** Installs the packages of the lock file in `folder`. The current ones may be too new for an older commit. */
export function installPackages(folder: string): void {
  const flags = ['--include=dev', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  execFileSync('npm', ['ci', ...flags], { cwd: folder, stdio: 'pipe' })
}
