/** What `make test` runs, in the order of starting: first what others wait for, then long ones. */
import { globSync } from 'node:fs'
import type { Planned } from './schedule.ts'

/** One process of a test run. */
export interface Part extends Planned {
  /** Words that `make test ONLY=word` finds it by. */
  readonly topics: readonly string[]
  readonly command: readonly string[]
  /** Files with tests that the command gets as arguments; ONLY may take some of them. */
  readonly tests?: readonly string[]
  /** A run of vitest, whose tests count one by one; any other part passes or fails as a whole. */
  readonly isVitest?: boolean
}

const IMAGES = 'images'
const ZFS = 'ZFS modules'
const SERVER = 'server image'
const KUBERNETES = 'programs of Kubernetes'
const KINDS = 'kinds of KubeVirt'

/** A scenario on hosts with real kernels. */
function lab(file: string, load: number, topics: readonly string[], after: string = IMAGES): Part {
  const config = 'test/lab/vitest.config.ts'
  return {
    ...{ name: `lab: ${file}`, load, topics: ['lab', file, ...topics], after: [after] },
    ...{ command: ['vitest', 'run', '--config', config, `scenarios/${file}.lab`], isVitest: true },
  }
}

/** A script that builds what hosts of the lab boot from. */
function image(name: string, option: readonly string[], after: readonly string[]): Part {
  return { name, load: 0.7, topics: [], command: ['test/lab/image/build', ...option], after }
}

/** The tests below some directories. */
function tests(name: string, load: number, pattern: string, exclude: readonly string[] = []): Part {
  const files = globSync(pattern, { exclude })
  return { name, load, topics: [name], command: ['vitest', 'run'], tests: files, isVitest: true }
}

/** The whole run; `test/README.md` says what is left to `make lab`. */
export const PARTS: readonly Part[] = [
  image(IMAGES, [], []),
  {
    name: 'checks',
    load: 1,
    topics: ['checks'],
    command: ['make', '--no-print-directory', 'check'],
  },
  image(SERVER, ['--server'], [IMAGES]),
  image(ZFS, ['--zfs'], [IMAGES]),
  { name: KUBERNETES, load: 1, topics: [], command: ['test/kubernetes/programs/get', 'sidecars'] },
  { name: KINDS, load: 1, topics: [], command: ['test/kubernetes/programs/kinds/get'] },
  tests('units', 1, '{shared,agent,coordinator,cli,kubernetes,console}/src/**/*.test.ts'),
  lab('enroll', 0.6, ['hardware', 'hosts'], SERVER),
  lab('replicated', 0.9, ['storage', 'replication'], ZFS),
  lab('zfs', 0.8, ['storage'], ZFS),
  lab('faults', 0.9, ['storage', 'replication']),
  lab('lvm', 0.9, ['storage']),
  lab('drbd', 0.4, ['storage', 'replication']),
  lab('lab', 1, []),
  tests('programs', 0.9, 'test/**/*.test.ts', ['test/kubernetes/**', 'test/console/**']),
  tests('console', 0.9, 'test/console/**/*.test.ts'),
  { ...tests('kubernetes', 0.9, 'test/kubernetes/**/*.test.ts'), after: [KUBERNETES, KINDS] },
  {
    ...{ name: 'torture, 20 rounds', load: 1, topics: ['torture', 'coordinator', 'agent'] },
    command: ['node', 'test/torture/main.ts', '--rounds', '20'],
  },
  {
    ...{ name: 'pods under torture, 20 rounds', load: 1, topics: ['kubernetes', 'torture'] },
    ...{ command: ['node', 'test/kubernetes/torture.ts', '--rounds', '20'], after: [KUBERNETES] },
  },
  {
    ...{ name: 'chaos, one minute', load: 1, topics: ['chaos', 'coordinator'] },
    command: ['node', 'test/chaos/main.ts', '--minutes', '1'],
  },
  {
    ...{ name: 'simulation of 20 seeds', load: 1, topics: ['simulation', 'coordinator', 'agent'] },
    command: ['node', 'test/sim/main.ts', '--seeds', '20'],
  },
]
