/** Writes the test status page. With --check, fails if it is stale. */
import { parseArgs } from 'node:util'
import { loadCatalog } from './catalog.ts'
import { isStatusPageCurrent, writeStatusPage } from './files.ts'
import { STATUS_PAGE } from './status-page.ts'

try {
  const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values
  const catalog = loadCatalog()

  if (!check) {
    await writeStatusPage(catalog)
  } else if (!(await isStatusPageCurrent(catalog))) {
    throw new Error(`${STATUS_PAGE} is out of date; run: make test-status`)
  }
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 1
}
