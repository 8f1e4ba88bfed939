/** Writes the generated pages of docs/reference. With --check, fails if any of them is stale. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { findFiles, ROOT, readText } from '../markdown.ts'
import { alertsPage } from './alerts.ts'
import { apiPages } from './api.ts'
import { appPages } from './apps.ts'
import { cliPages } from './cli.ts'
import { conflictsPage } from './conflicts.ts'
import { daemonsPage } from './daemons.ts'
import { metricsPage } from './metrics.ts'
import { GENERATED_MARK, renderPage } from './page.ts'
import { loadApi } from './proto.ts'
import { settingsPage } from './settings.ts'

const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values
const api = loadApi()
const pages = [
  ...(await cliPages()),
  ...apiPages(api),
  ...appPages(),
  await metricsPage(api),
  alertsPage(),
  daemonsPage(),
  settingsPage(),
  conflictsPage(),
]

const wanted = new Map(pages.map((page) => [`docs/reference/${page.path}`, renderPage(page)]))
const existing = new Map(
  findFiles('docs/reference/**/*.md')
    .map((path) => [path, readText(path)] as const)
    .filter(([, text]) => text.startsWith(GENERATED_MARK)),
)

for (const path of new Set([...wanted.keys(), ...existing.keys()])) {
  const text = wanted.get(path)
  if (text === existing.get(path)) continue

  const file = join(ROOT, path)
  if (check) {
    process.stderr.write(`error: ${path} is out of date; run: make reference\n`)
    process.exitCode = 1
  } else if (text === undefined) {
    rmSync(file)
  } else {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
}
