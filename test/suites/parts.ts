/** The parts of each test tier, in starting order: first what others wait for, then long ones. */
import type { Runnable } from './run-part.ts'
import { TEST_FILES, type TestFilePart } from './test-files.ts'

/** The tiers, named after their make targets; `test/README.md` describes them. */
export const TIERS = ['test', 'integration'] as const

export type Tier = (typeof TIERS)[number]

/** A part of a tier. */
export interface Part extends Runnable {
  readonly tier: Tier
  /** Left out of CI, which has a time limit. */
  readonly isLong?: boolean
  /** If set, CI runs only these test files. The release check always runs the whole part. */
  readonly coreTests?: readonly string[]
}

type Definition = Omit<Part, 'tier'>

const IMAGES = 'images'
const SERVER = 'server image'
const GO_CHECKS = 'Go checks'
const PROVIDER = 'provider build'
const KINDS = 'kinds of KubeVirt'

/** The part that completes the lab's basic image. */
export const ZFS = 'ZFS modules'

/** The part that every suite with a Kubernetes API server waits for. */
export const KUBERNETES = 'programs of Kubernetes'

/** A scenario on nodes with real kernels. */
function lab(file: string, load: number, topics: string[], after: string = IMAGES): Definition {
  return {
    name: `lab: ${file}`,
    load,
    topics: ['lab', file, ...topics],
    after: [after],
    command: ['vitest', 'run', '--config', 'test/lab/vitest.config.ts', `scenarios/${file}.lab`],
    isVitest: true,
  }
}

/** A script that builds what lab nodes boot from. */
function image(name: string, option: string[], after: string[]): Definition {
  return { name, load: 0.7, topics: [], command: ['test/lab/image/build', ...option], after }
}

/** The files that `test-files.ts` assigns to a part. */
function tests(name: TestFilePart, load: number, after: string[] = []): Definition {
  const files = TEST_FILES.get(name)
  if (!files) throw new Error(`the part "${name}" has no test files`)

  const command = ['vitest', 'run']
  return { name, load, after, topics: [name], command, tests: files, isVitest: true }
}

/**
 * Has Node.js load the modules itself, which it cannot do for the console's JSX. Vite's loader
 * turns each use of an import into a getter call, which slows down CPU-bound tests.
 */
function withNodeLoader(part: Definition): Definition {
  const options = ['--experimental.viteModuleRunner=false', '--experimental.nodeLoader=false']
  return { ...part, command: [...part.command, ...options] }
}

function long(part: Definition): Definition {
  return { ...part, isLong: true }
}

/** The core files must not need a long part. */
function longExcept(part: Definition, coreTests: readonly string[]): Definition {
  return { ...part, coreTests }
}

/** A command that passes or fails as a whole. */
function script(name: string, line: string, topics: string[], after: string[] = []): Definition {
  return { name, load: 1, topics, after, command: line.split(' ') }
}

const DEFINITIONS: Readonly<Record<Tier, readonly Definition[]>> = {
  test: [
    script('checks', 'make --no-print-directory check', ['checks']),
    withNodeLoader(tests('units', 1)),
    withNodeLoader(tests('programs', 0.9)),
    tests('browser', 0.9),
  ],
  integration: [
    image(IMAGES, [], []),
    long(image(SERVER, ['--server'], [IMAGES])),
    long(image(ZFS, ['--zfs'], [IMAGES])),
    script(KUBERNETES, 'test/kubernetes/programs/get sidecars', []),
    long(script(KINDS, 'test/kubernetes/programs/kinds/get', [])),
    longExcept(tests('kubernetes', 0.9, [KUBERNETES, KINDS]), [
      'test/kubernetes/chart.test.ts',
      'test/kubernetes/csi.test.ts',
      'test/kubernetes/layer-scope.test.ts',
      'test/kubernetes/monitoring.test.ts',
      'test/kubernetes/operators.test.ts',
      'test/kubernetes/platform-sources.test.ts',
      'test/kubernetes/tenants.test.ts',
      'test/kubernetes/volumes.test.ts',
    ]),
    long(tests('real pods', 1, [KUBERNETES])),
    longExcept(tests('guests', 0.9), [
      'agent/src/vms/driver.test.ts',
      'agent/src/vms/hypervisor.test.ts',
      'agent/src/vms/libvirt/virsh.test.ts',
      'test/machines/life.test.ts',
    ]),
    long(lab('replicated', 0.9, ['storage', 'replication'], ZFS)),
    lab('drbd', 0.4, ['storage', 'replication']),
    lab('lvm', 0.5, ['storage']),
    { ...lab('private-dns', 0.5, ['networks']), after: [] },
    tests('backups to S3', 0.8),
    long(tests('switches', 0.7)),
    tests('fencing', 0.7),
    tests('ntfy', 0.2),
    long(withNodeLoader(tests('talos', 0.5))),
    long(tests('console', 0.9)),
    long(tests('packages', 0.9, [SERVER])),
    script(GO_CHECKS, 'test/go/with-go test/go/check', ['gofmt']),
    long(script(PROVIDER, 'test/go/with-go deploy/opentofu/build dist/provider', [], [GO_CHECKS])),
    long(withNodeLoader(tests('opentofu', 1, [PROVIDER]))),
    long(withNodeLoader(tests('examples', 1))),
    tests('etcd network faults', 0.2),
    script('torture', 'node test/torture/main.ts --rounds 20 --seed 1', [
      'torture',
      'coordinator',
      'agent',
    ]),
    script('chaos', 'node test/chaos/main.ts --minutes 1 --seed 1', ['chaos', 'coordinator']),
    script('overlapping-faults', 'node --max-semi-space-size=64 test/sim/main.ts --seeds 40', [
      'simulation',
      'coordinator',
      'agent',
    ]),
    script('storage-faults', 'node test/sim/main.ts --mix storage --seeds 30', [
      'simulation',
      'coordinator',
      'agent',
    ]),
    script(
      'failure-forecast',
      'node test/sim/main.ts --mix forecast --seeds 12 --fault-seconds 30',
      ['simulation', 'coordinator'],
    ),
    script('simulation', 'node test/sim/main.ts --mix sequential --seeds 20', [
      'simulation',
      'coordinator',
      'agent',
    ]),
  ],
}

/** The parts of all tiers. */
export const PARTS: readonly Part[] = TIERS.flatMap((tier) =>
  DEFINITIONS[tier].map((definition) => ({ ...definition, tier })),
)
