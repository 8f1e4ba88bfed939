/** Checks the model of the replica safety rule with Spin. `make model` runs this file. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { installTools } from '../suites/packages.ts'

const [A, B, C, D] = [1, 2, 4, 8]

/** The nodes, as bit masks, and what can happen to them. variants.pml describes the numbers. */
const TRIPLE = {
  INVARIANTS: 'oneWriter enoughDisks hasAllWrites keepsLastCopy',
  REPLICAS: A | B | C,
  WANTED: 3,
  SPARE: 0,
  REMOTE: 0,
  ATTACHABLE: A | B | C | D,
  RESYNCS: 0,
  FAILURES: 0,
  RETIREMENTS: 0,
  MIGRATIONS: 0,
}

const PAIR = { ...TRIPLE, REPLICAS: A | B, WANTED: 2 }

type Layout = typeof TRIPLE

const LAYOUTS: Record<string, Layout> = {
  'a pair': { ...PAIR, RESYNCS: 1, FAILURES: 1, RETIREMENTS: 1 },
  'a triple': { ...TRIPLE, RESYNCS: 2 },
  'a failed disk': { ...TRIPLE, RESYNCS: 1, FAILURES: 1 },
  'a changing pair': { ...PAIR, SPARE: D, FAILURES: 1, RETIREMENTS: 1 },
  'a changing triple': { ...TRIPLE, SPARE: D, ATTACHABLE: A | B, RETIREMENTS: 1 },
  'a fourth replica': { ...TRIPLE, SPARE: D, WANTED: 4 },
  'a migration in a pair': { ...PAIR, SPARE: D, MIGRATIONS: 1 },
  'a migration in a triple': { ...TRIPLE, MIGRATIONS: 1 },
  'a migration in a move': { ...TRIPLE, SPARE: D, ATTACHABLE: A | D, MIGRATIONS: 1 },
  'a remote writer': { ...TRIPLE, REMOTE: D, ATTACHABLE: A | D, MIGRATIONS: 1 },
  'a remote writer in a move': { ...PAIR, SPARE: C, REMOTE: D, ATTACHABLE: A | D, RETIREMENTS: 1 },
}

const PARTITIONS = process.env.PARTITIONS ?? '2'
const WHOLE_RULE = 0

const VARIANTS = readFileSync(join(import.meta.dirname, 'variants.pml'), 'utf8')

let directory: string

/** The numbered variants that are defined below a comment in the model. */
function variantsBelow(comment: string): (readonly [name: string, variant: number])[] {
  const block = VARIANTS.split('\n\n').find((text) => text.includes(comment)) ?? ''
  return [...block.matchAll(/#define (\w+) +(\d+)/g)].map(([, name, id]) => [name!, Number(id)])
}

const partsOf = (layout: string) => variantsBelow(`What ${layout} needs.`)
const goalsOf = (layout: string) => variantsBelow(`What ${layout} allows.`)

function compile(program: string, ...flags: string[]): void {
  const common = ['-O1', '-w', '-DSAFETY', '-DNOREDUCE', '-DNOBOUNDCHECK']
  execFileSync('gcc', [...common, ...flags, '-o', program, 'pan.c'], { cwd: directory })
}

/** Spin's report, followed by the steps of a counterexample. */
function search(layout: Layout, variant: number, program = 'depth-first'): string {
  const settings = Object.entries({ ...layout, PARTITIONS, VARIANT: variant })
  const env = Object.fromEntries(settings.map(([name, value]) => [name, String(value)]))
  const pan = (...args: string[]): string =>
    execFileSync(join(directory, program), args, { cwd: directory, encoding: 'utf8', env })

  // -E accepts runs that end, as they do when no replica is current.
  const report = pan('-n', '-E', '-w23', '-m500000')
  return report.includes('errors: 0') ? report : report + pan('-S')
}

/** A breadth-first search is slower, but its counterexample is short enough to read. */
function findShortestViolation(layout: Layout): string {
  compile('breadth-first', '-DBFS')
  return search(layout, WHOLE_RULE, 'breadth-first')
}

beforeAll(() => {
  installTools(['test/model'])
  directory = mkdtempSync(join(tmpdir(), 'keelson-model-'))
  cpSync(import.meta.dirname, directory, { recursive: true })

  execFileSync('spin', ['-o2', '-a', 'rule.pml'], { cwd: directory })
  compile('depth-first')
})

afterAll(() => rmSync(directory, { recursive: true, force: true }))

it('every variant of the model runs in a layout', () => {
  const used = Object.keys(LAYOUTS).flatMap((name) => [...partsOf(name), ...goalsOf(name)])

  expect(new Set(used.map(([, id]) => id)).size).toBe(
    VARIANTS.match(/^#define \w+ +\d+$/gm)!.length,
  )
})

describe.each(Object.entries(LAYOUTS))('%s', (name, layout) => {
  it('the replica safety rule allows only one writer and loses no acknowledged write', () => {
    const report = search(layout, WHOLE_RULE)
    if (report.includes('assertion violated')) expect.fail(findShortestViolation(layout))

    expect(report).toContain('errors: 0')
    expect(report).not.toMatch(/Search not completed|depth too small|out of memory/)
  })

  it.each(goalsOf(name))('the replica safety rule allows %s', (_, variant) => {
    expect(search(layout, variant)).toContain(`assertion violated ((variant!=${variant})`)
  })

  it.each(partsOf(name))('the model checker finds a safety violation without %s', (_, variant) => {
    const report = search(layout, variant)

    expect(report).toMatch(/assertion violated (oneWriter|enoughDisks|hasAllWrites|keepsLastCopy)/)
  })
})

it.each([
  ['oneWriter', 'REFUSAL'],
  ['enoughDisks', 'GRANT_RECORD'],
  ['hasAllWrites', 'SOLE_COPY_CHECK'],
  ['keepsLastCopy', 'RETIREMENT_EPOCH'],
])('the invariant %s fails by itself without %s', (invariant, part) => {
  const layout = { ...LAYOUTS['a pair']!, INVARIANTS: invariant }
  const variant = new Map(partsOf('a pair')).get(part)!

  expect(search(layout, variant)).toContain(`assertion violated ${invariant}`)
})
