/** Runs the examples of the help and the manual against a coordinator with simulated nodes. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { examplesOn, helpExamples, parseCommand, wordsOf } from './command-lines.ts'
import {
  type ExampleCluster,
  isBroken,
  runExample,
  startExampleCluster,
} from './example-cluster.ts'
import { readPages } from './markdown.ts'
import { GENERATED_MARK } from './reference/page.ts'
import { isUnrun, UNRUN_EXAMPLES } from './unrun-examples.ts'

const help = await helpExamples()
const manual = [...readPages().values()]
  .filter((text) => !text.startsWith(GENERATED_MARK))
  .flatMap(examplesOn)
const lines = new Set([...help, ...manual])

let cluster: ExampleCluster

beforeAll(async () => {
  cluster = await startExampleCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())

it('finds no broken example', async () => {
  const broken: string[] = []
  let succeeded = 0

  for (const line of lines) {
    const outcome = await runExample(cluster, line)
    if (outcome?.code === 0) succeeded++
    if (outcome && isBroken(outcome)) broken.push(`${line}: ${outcome.stderr}`)
  }

  expect(broken).toEqual([])
  expect(succeeded).toBeGreaterThan(lines.size / 2)
})

it('runs all examples but those that are listed with a reason', async () => {
  const unrun: Record<string, number> = {}

  for (const line of lines) {
    const command = await parseCommand(wordsOf(line))
    if (command && isUnrun(command)) unrun[command.path] = (unrun[command.path] ?? 0) + 1
  }

  expect(unrun).toEqual(Object.assign({}, ...Object.values(UNRUN_EXAMPLES)))
})

it.each([
  'vm rescue enable web --image ubuntu-24.04',
  'vm create big --cpu 1 --memory 1500KiB',
  'profile verify missing.yaml',
])('would report "%s"', async (line) => {
  expect(isBroken((await runExample(cluster, line))!)).toBe(true)
})

it('prints every list as CSV', async () => {
  for (const line of help.filter((one) => /^[\w -]+ list( lan)?$/.test(one))) {
    const outcome = await runExample(cluster, `${line} -o csv`)
    if (outcome) expect.soft(outcome.stdout, line).toMatch(/^[A-Z ]+,.*\r\n(.*,.*\r\n)*$/)
  }
})
