/** Programs and charts that the suite cannot build or download; see test/README.md. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { CHARTS } from './local-charts.ts'

const PARTS = process.env.KEELSON_PARTS ?? ''

/** The path of a file in the directory KEELSON_PARTS. */
export function suppliedPart(name: string): string {
  return resolve(PARTS, name)
}

/** Whether a test must be skipped for lack of these parts. Prints the reason. */
export function lacksParts(test: string, ...names: readonly string[]): boolean {
  const missing = names.filter((name) => !PARTS || !existsSync(suppliedPart(name)))
  if (missing.length > 0) {
    process.stderr.write(`skipping ${test}: KEELSON_PARTS has no ${missing.join(', ')}\n`)
  }

  return missing.length > 0
}

/** Whether a test must be skipped for lack of third-party charts. Prints the reason. */
export function lacksCharts(test: string): boolean {
  if (!CHARTS) process.stderr.write(`skipping ${test}: KEELSON_CHARTS is not set\n`)
  return !CHARTS
}
