/**
 * `bundle.ts ENTRY DIRECTORY` bundles one program of a checkout as DIRECTORY/main.js and removes
 * unused older bundles next to it. `use-bundle` names the directory and holds the lock.
 */
import { globSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'rolldown'
import { CLI_OPTIONS, CLI_SOURCE, DAEMON_OPTIONS } from '../src/bundling/index.ts'

/** The previous bundle stays: a launcher may have chosen it and not started Node yet. */
const KEPT_BUNDLES = 2

/** Worker threads become entry points; other relative URLs keep pointing into the checkout. */
const sourceLocations: Plugin = {
  name: 'source-locations',
  transform: {
    filter: { id: /\.ts$/, code: /import\.meta/ },
    handler(code, id) {
      return code
        .replace(/new URL\('(\.[^']*\.ts)', import\.meta\.url\)/g, (_, path: string) => {
          const chunk = this.emitFile({ type: 'chunk', id: join(dirname(id), path) })
          return `new URL(import.meta.ROLLUP_FILE_URL_${chunk})`
        })
        .replaceAll('import.meta.url', () => JSON.stringify(pathToFileURL(id)))
        .replaceAll('import.meta.dirname', () => JSON.stringify(dirname(id)))
    },
  },
}

/** The directory appears complete or not at all. */
async function writeBundle(entry: string, directory: string): Promise<void> {
  const partial = join(dirname(directory), '.partial')
  rmSync(partial, { recursive: true, force: true })

  const { input, output } = entry.endsWith(CLI_SOURCE) ? CLI_OPTIONS : DAEMON_OPTIONS
  await build({
    ...input,
    cwd: resolve(import.meta.dirname, '../..'),
    platform: 'node',
    input: { main: entry },
    plugins: [input.plugins, sourceLocations],
    output: { ...output, dir: partial, comments: false },
  })

  const type = output.format === 'cjs' ? 'commonjs' : 'module'
  writeFileSync(join(partial, 'package.json'), JSON.stringify({ type }))
  renameSync(partial, directory)
}

/** A running program still loads chunks and starts threads from its bundle. */
function removeUnusedBundles(parent: string): void {
  const commandLines = globSync('/proc/[0-9]*').map(readCommandLine).join('\n')
  const newestFirst = globSync('*/main.js', { cwd: parent })
    .map((path) => join(parent, path))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)

  for (const main of newestFirst.slice(KEPT_BUNDLES)) {
    if (commandLines.includes(dirname(main))) continue

    rmSync(main)
    rmSync(dirname(main), { recursive: true, force: true })
  }
}

function readCommandLine(processDirectory: string): string {
  try {
    return readFileSync(join(processDirectory, 'cmdline'), 'utf8')
  } catch {
    // The process has exited.
    return ''
  }
}

const [entry, directory] = process.argv.slice(2)
if (!entry || !directory) throw new Error('usage: bundle.ts ENTRY DIRECTORY')

await writeBundle(entry, directory)
removeUnusedBundles(dirname(directory))
