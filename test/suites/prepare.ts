/** Readies this machine for parts. */
import { spawnSync } from 'node:child_process'
import { installTools } from './packages.ts'
import { KUBERNETES, type Tier } from './parts.ts'
import type { Runnable } from './run-part.ts'

/** Exits if the integration tier lacks something that it cannot install; the script names it. */
export function checkPrerequisites(parts: readonly Runnable[]): void {
  const args = parts.some(({ name }) => name === KUBERNETES) ? [] : ['--without-kubernetes']
  const { status } = spawnSync('test/suites/prerequisites', args, { stdio: 'inherit' })
  if (status !== 0) process.exit(2)
}

/** Installs the missing Debian packages of parts. */
export function installToolsOf(parts: readonly Runnable[], tier: Tier): void {
  const paths = parts.flatMap(({ command, tests = [] }) => [...command, ...tests])
  installTools(paths, tier)
}
