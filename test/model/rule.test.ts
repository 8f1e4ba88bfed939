/** Checks the models of the replica safety rule with Spin. `make model` runs this file. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { installTools } from '../suites/packages.ts'

/** A model, and its nodes with a disk as a bit mask. */
interface Layout {
  readonly model: string
  readonly diskful: number
}

const LAYOUTS = {
  'three data replicas': { model: 'rule', diskful: 0b1111 },
  'two replicas and a tiebreaker': { model: 'rule', diskful: 0b1011 },
  'a diskless writer': { model: 'diskless', diskful: 0b0111 },
} satisfies Record<string, Layout>

const PARTITIONS = process.env.PARTITIONS ?? '2'
const WHOLE_RULE = 0

let directory: string

/** The numbered variants that are defined below a comment in the model. */
function variantsBelow(
  { model }: Layout,
  comment: string,
): (readonly [name: string, variant: number])[] {
  const source = readFileSync(join(import.meta.dirname, `${model}.pml`), 'utf8')
  const block = source.split('\n\n').find((text) => text.includes(comment))!
  return [...block.matchAll(/#define (\w+) +(\d+)/g)].map(([, name, id]) => [name!, Number(id)])
}

/** Spin's report, followed by the steps of a counterexample. */
function search({ diskful, model }: Layout, variant: number): string {
  const env = { PARTITIONS, DISKFUL: String(diskful), VARIANT: String(variant) }
  const pan = (...args: string[]): string =>
    execFileSync(join(directory, model), args, { cwd: directory, encoding: 'utf8', env })

  // -E accepts runs that end, as they do when all faults and commands are used up.
  const report = pan('-n', '-E', '-w22')
  return report.includes('errors: 0') ? report : report + pan('-S')
}

beforeAll(() => {
  installTools(['test/model'])
  directory = mkdtempSync(join(tmpdir(), 'keelson-model-'))
  cpSync(import.meta.dirname, directory, { recursive: true })

  const options = { cwd: directory }
  for (const model of ['rule', 'diskless']) {
    execFileSync('spin', ['-o2', '-a', `${model}.pml`], options)
    execFileSync(
      'gcc',
      ['-O2', '-w', '-DSAFETY', '-DNOREDUCE', '-DNOBOUNDCHECK', '-o', model, 'pan.c'],
      options,
    )
  }
})

afterAll(() => rmSync(directory, { recursive: true, force: true }))

describe.each(Object.entries(LAYOUTS))('%s', (_, layout) => {
  it('the replica safety rule allows only one writer and loses no acknowledged write', () => {
    const report = search(layout, WHOLE_RULE)

    expect(report).toContain('errors: 0')
    expect(report).not.toMatch(/Search not completed|depth too small|out of memory/)
  })

  it.each(variantsBelow(layout, 'What the rule must allow'))(
    'the replica safety rule allows %s',
    (_, variant) => {
      expect(search(layout, variant)).toContain(`assertion violated (variant!=${variant})`)
    },
  )
})

describe.each(['two replicas and a tiebreaker', 'a diskless writer'] as const)('%s', (name) => {
  const layout = LAYOUTS[name]
  const parts = variantsBelow(layout, 'The parts that a run can leave out')

  it.each(parts)('the model checker finds a safety violation without %s', (_, variant) => {
    const report = search(layout, variant)

    expect(report).toMatch(/assertion violated .*(hasAllWrites|primary&quorate)/)
  })
})
