/** Assigns every `*.test.ts` file to exactly one part, so that a new test needs no registration. */
import { globSync, readFileSync } from 'node:fs'

const PATTERNS = [
  '{shared,agent,coordinator,cli,kubernetes,console}/src/**/*.test.ts',
  'test/**/*.test.ts',
]

/** A file matches by its path, or by using a fixture that starts the real component. */
interface Rule {
  readonly part: string
  readonly path?: RegExp
  readonly fixture?: RegExp
}

/** The first match counts. */
const RULES = [
  { part: 'real pods', path: /^test\/kubernetes\/node\// },
  { part: 'kubernetes', path: /^test\/kubernetes\//, fixture: /\bkubernetesProgram\(/ },
  {
    part: 'guests',
    path: /^test\/machines\/|^agent\/src\/vms\/libvirt\/virsh\./,
    fixture: /\b(createVmTestNode|createLibvirtNode|createTwoNodes|makeGuestImage|runTestGuest)\(/,
  },
  {
    part: 'switches',
    fixture: /\b(createTestNodes|plugGuest)\(|\/(switch|node)-fixture\.ts'|'ovsdb-tool'/,
  },
  { part: 'backups to S3', fixture: /\bstartSeaweedFs\(/ },
  { part: 'talos', path: /^test\/talos\/(?!hardware)/ },
  { part: 'opentofu', path: /^test\/opentofu\/(?!coverage)/ },
  { part: 'examples', path: /^test\/examples\// },
  { part: 'ntfy', path: /^test\/monitoring\/ntfy\./ },
  { part: 'fencing', path: /^test\/fencing\// },
  { part: 'packages', path: /^test\/package\/(debian|npm)\./ },
  { part: 'etcd network faults', path: /^test\/chaos\/bad-network\./ },
  { part: 'browser', path: /^console\/|^test\/console\/(lists|commands)\./ },
  { part: 'console', path: /^test\/console\// },
  { part: 'programs', path: /^test\// },
] as const satisfies readonly Rule[]

/** A part that consists of test files. */
export type TestFilePart = (typeof RULES)[number]['part'] | 'units'

function partOf(file: string): TestFilePart {
  const text = readFileSync(file, 'utf8')
  const matches = ({ path, fixture }: Rule) => path?.test(file) || fixture?.test(text)
  return RULES.find(matches)?.part ?? 'units'
}

/** The test files of each part. */
export const TEST_FILES: ReadonlyMap<TestFilePart, readonly string[]> = Map.groupBy(
  globSync(PATTERNS, { exclude: ['**/node_modules'] }).sort(),
  partOf,
)
