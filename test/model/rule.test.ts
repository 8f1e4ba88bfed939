/** Checks the model of the replica safety rule with Spin. `make model` runs this file. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { installTools } from '../suites/packages.ts'

/** The nodes with a disk, as the model's bit masks. */
const LAYOUTS = { 'three data replicas': 0b1111, 'two replicas and a tiebreaker': 0b1011 }
const PARTITIONS = process.env.PARTITIONS ?? '2'
const WHOLE_RULE = 0

const source = readFileSync(join(import.meta.dirname, 'rule.pml'), 'utf8')
let directory: string

/** The numbered variants that are defined below a comment in the model. */
function variantsBelow(comment: string): (readonly [name: string, variant: number])[] {
  const block = source.split('\n\n').find((text) => text.includes(comment))!
  return [...block.matchAll(/#define (\w+) +(\d+)/g)].map(([, name, id]) => [name!, Number(id)])
}

/** Spin's report, followed by the steps of a counterexample. */
function search(diskful: number, variant: number): string {
  const env = { PARTITIONS, DISKFUL: String(diskful), VARIANT: String(variant) }
  const pan = (...args: string[]): string =>
    execFileSync(join(directory, 'pan'), args, { cwd: directory, encoding: 'utf8', env })

  // -E accepts runs that end, as they do when all faults and commands are used up.
  const report = pan('-n', '-E', '-w22')
  return report.includes('errors: 0') ? report : report + pan('-S')
}

beforeAll(() => {
  installTools(['test/model'])
  directory = mkdtempSync(join(tmpdir(), 'keelson-model-'))
  cpSync(import.meta.dirname, directory, { recursive: true })

  const options = { cwd: directory }
  execFileSync('spin', ['-o2', '-a', 'rule.pml'], options)
  execFileSync(
    'gcc',
    ['-O2', '-w', '-DSAFETY', '-DNOREDUCE', '-DNOBOUNDCHECK', '-o', 'pan', 'pan.c'],
    options,
  )
})

afterAll(() => rmSync(directory, { recursive: true, force: true }))

describe.each(Object.entries(LAYOUTS))('%s', (_, diskful) => {
  it('keeps one writer and every acknowledged write', () => {
    const report = search(diskful, WHOLE_RULE)

    expect(report).toContain('errors: 0')
    expect(report).not.toMatch(/Search not completed|depth too small|out of memory/)
  })

  it.each(variantsBelow('What the rule must allow'))('allows %s', (_, variant) => {
    expect(search(diskful, variant)).toContain(`assertion violated (variant!=${variant})`)
  })
})

it.each(variantsBelow('The parts that a run can leave out'))('fails without %s', (_, variant) => {
  const report = search(LAYOUTS['two replicas and a tiebreaker'], variant)

  expect(report).toMatch(/assertion violated .*(hasAllWrites|primary&quorate)/)
})
