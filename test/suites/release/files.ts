/** Reads and writes the results file together with the page that is generated from it. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { acquireFileLock } from '@keelson/shared/exec'
import {
  formatResults,
  latestResults,
  parseRecords,
  RESULTS_FILE,
  type Results,
  type RunRecord,
} from './results.ts'
import { renderStatusPage, STATUS_PAGE } from './status-page.ts'
import type { Catalog } from './steps.ts'

/** Ignored by Git, and on the same file system as both files. */
const SCRATCH = '.cache/release-check'

/** The recorded results of the current checkout. */
export function readResults(): Results {
  return latestResults(parseRecords(readFileSync(RESULTS_FILE, 'utf8')))
}

/** Adds a record, drops those of suites that no longer exist, and updates the page. */
export function saveRecord({ sections, steps }: Catalog, record: RunRecord): Promise<void> {
  return locked(() => {
    const names = new Set(steps.map(({ name }) => name))
    const kept = [...readResults().values()].filter(({ suite }) => names.has(suite))
    const results = latestResults([...kept, record])

    replaceFile(RESULTS_FILE, formatResults(results))
    replaceFile(STATUS_PAGE, renderStatusPage(sections, results))
  })
}

/** Generates the page. */
export function writeStatusPage({ sections }: Catalog): Promise<void> {
  return locked(() => replaceFile(STATUS_PAGE, renderStatusPage(sections, readResults())))
}

/** Whether the page matches the declarations and results. */
export function isStatusPageCurrent({ sections }: Catalog): Promise<boolean> {
  return locked(
    () => readFileSync(STATUS_PAGE, 'utf8') === renderStatusPage(sections, readResults()),
  )
}

/** `make check` is itself a suite, and compares the two files while others are being recorded. */
async function locked<T>(work: () => T): Promise<T> {
  mkdirSync(SCRATCH, { recursive: true })
  const lock = await acquireFileLock(`${SCRATCH}/lock`, { waitMs: 600_000 })
  try {
    return work()
  } finally {
    await lock.release()
  }
}

function replaceFile(path: string, text: string): void {
  writeFileSync(`${SCRATCH}/next`, text, { flush: true })
  renameSync(`${SCRATCH}/next`, path)
}
