import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { PINS } from '../../../cli/src/servers/platform/pins.ts'
import { describeEndedLines, readPinnedLines } from './end-of-life.ts'

const lines = readPinnedLines()
const pinsIn = (file: string) => lines.filter((line) => line.file === file).map(({ pin }) => pin)

function versionsIn(value: unknown): string[] {
  if (typeof value === 'object' && value !== null) return Object.values(value).flatMap(versionsIn)
  return /^\d/.test(String(value)) ? [String(value)] : []
}

it('every line with a date is still pinned', () => {
  expect(lines.filter(({ file, pin }) => !readFileSync(file, 'utf8').includes(pin))).toEqual([])
})

it('every download of the platform has a line', () => {
  const pins = pinsIn('cli/src/servers/platform/pins.ts')
  expect(PINS.filter(({ url }) => !pins.some((pin) => url.includes(pin)))).toEqual([])
})

// MySQL is MariaDB under its former name.
it.each(globSync('bundles/apps/*.yaml', { exclude: ['**/mysql.yaml'] }))(
  'every release of %s has a line',
  (file) => {
    const { release, releases } = parse(readFileSync(file, 'utf8')).values ?? {}
    const isListed = (version: string) => pinsIn(file).some((pin) => version.startsWith(pin))
    expect(versionsIn([release, releases]).filter((version) => !isListed(version))).toEqual([])
  },
)

it('lists a line from the day after its end', () => {
  const line = { file: 'pins.ts', name: 'Kubernetes', pin: 'v1.34.', ends: '2026-10-27' }
  const all = [line, { ...line, ends: null }]

  expect(describeEndedLines(all, new Date('2026-10-27T23:00Z'))).toBe('')
  expect(describeEndedLines(all, new Date('2026-10-28T00:00Z'))).toBe(
    'Pins past their end of life:\n  Kubernetes v1.34, since 2026-10-27 (pins.ts)\n',
  )
})
