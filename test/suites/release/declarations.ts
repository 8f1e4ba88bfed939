/** Reads the `suites.yaml` files, which say what each suite covers. */
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

/** One row of the test status. */
export interface Declaration {
  readonly integration: string
  readonly suites: readonly string[]
  /** The software that really runs. */
  readonly real: string
  /** What the suites replace with a fake. */
  readonly simulated?: string
  /** The parts whose versions each run records, as the script `version` names them. */
  readonly versions: readonly string[]
  readonly leavesOut: string
}

/** The declarations of one file. */
export interface Section {
  readonly title: string
  /** Turns the file's names into suite names, such as `lab/`. */
  readonly prefix: string
  readonly declarations: readonly Declaration[]
}

const REQUIRED = ['integration', 'suites', 'real', 'leavesOut']
const OPTIONAL = ['simulated', 'versions']
const LISTS = ['suites', 'versions']

/** Throws unless the file declares each of `names` exactly once, and nothing else. */
export function readDeclarations(file: string, names: readonly string[]): Declaration[] {
  const entries: Declaration[] = parse(readFileSync(file, 'utf8'))
  const declared = entries.flatMap(({ suites = [] }) => suites)
  const problems = entries.flatMap(fieldProblems)

  for (const name of new Set([...names, ...declared])) {
    const count = declared.filter((other) => other === name).length
    if (!names.includes(name)) {
      problems.push(`the suite "${name}" does not exist`)
    } else if (count !== 1) {
      problems.push(`"${name}" must be in the suites of one entry, but is in ${count}`)
    }
  }

  if (problems.length > 0) throw new Error(`${file}: ${problems.join('; ')}`)
  return entries.map((entry) => ({ ...entry, versions: entry.versions ?? [] }))
}

function fieldProblems(entry: object, index: number): string[] {
  const problems = REQUIRED.filter((key) => !(key in entry)).map((key) => `"${key}" is missing`)

  for (const [key, value] of Object.entries(entry)) {
    const isList = LISTS.includes(key)
    if (!REQUIRED.includes(key) && !OPTIONAL.includes(key)) {
      problems.push(`"${key}" is not a field`)
    } else if (isList ? !Array.isArray(value) || value.length === 0 : typeof value !== 'string') {
      problems.push(`"${key}" must be ${isList ? 'a list of names' : 'text'}`)
    }
  }

  return problems.map((problem) => `entry ${index + 1}: ${problem}`)
}
