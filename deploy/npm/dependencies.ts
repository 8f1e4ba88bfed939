/** Prints the directories of the package's runtime dependencies, one per line. */
import { existsSync, readFileSync } from 'node:fs'

const found = new Set<string>()

function take(directory: string): void {
  const { dependencies, optionalDependencies } = JSON.parse(
    readFileSync(`${directory}/package.json`, 'utf8'),
  )

  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    const path = `node_modules/${name}`
    // Of native code only what fits this machine is there.
    if (found.has(path) || !existsSync(path)) continue

    found.add(path)
    take(path)
  }
}

take('.')
process.stdout.write(`${[...found].join('\n')}\n`)
