/** Everything that a release must pass: both tiers, the long runs, the lab and the operators. */
import { globSync } from 'node:fs'
import { basename } from 'node:path'
import { PARTS, type Part, ZFS } from '../parts.ts'
import { type Declaration, readDeclarations } from './declarations.ts'
import type { Catalog, Step } from './steps.ts'

const LAB = 'test/lab/scenarios'
const OPERATORS = 'test/kubernetes/operators'

/** The load of a suite that needs the machine to itself. */
const ALONE = Number.POSITIVE_INFINITY

/** Only a suite that declares DRBD 9 gets it, so that a record means the same on every machine. */
const WITHOUT_DRBD_9 = ['env', '--unset=LAB_DRBD9_KO']

/** Each batch of seeds has its own record, so a check can stop between two, or span machines. */
const SIMULATION = { batches: 6, seeds: 500, firstSeed: 17_001 }

const LONG_RUNS: readonly Step[] = [
  ...Array.from({ length: SIMULATION.batches }, (_, index) => simulationBatch(index)),
  longRun('new-seeds', `make sim FROM=commit SEEDS=${SIMULATION.seeds} JOBS=1`),
  longRun('storage-simulation', 'make sim MIX=storage SEEDS=200'),
  longRun('recovery-simulation', 'make sim MIX=recovery SEEDS=300'),
  longRun('no-log-simulation', 'make sim MIX=no-log SEEDS=200'),
  longRun('mutants', 'make sim-mutants'),
  {
    ...longRun('operation-matrix', 'env OPERATION_MATRIX=full vitest run'),
    tests: ['coordinator/src/kinds/cluster/operation/node-loss.test.ts'],
    isVitest: true,
  },
  longRun('status-simulation', 'make sim MIX=status SEEDS=300'),
  {
    ...longRun('operation-pairs', 'env SEED=2 SEEDS=6 vitest run'),
    tests: ['test/requests/pairs/pairs.test.ts'],
    isVitest: true,
  },
  longRun('torture', 'node test/torture/main.ts --rounds 200 --seed 1'),
  longRun('chaos', 'node test/chaos/main.ts --minutes 10 --seed 1'),
  longRun('csi-chaos', 'node test/kubernetes/torture.ts --rounds 200 --seed 1'),
]

/** Finds the suites, and throws if one of them has no declaration. */
export function loadCatalog(): Catalog {
  const parts = [...PARTS.map(tierPart), ...LONG_RUNS]
  const partNames = parts.filter(({ isBuild }) => !isBuild).map(({ name }) => name)

  const core = readDeclarations('test/suites/suites.yaml', partNames)
  const lab = readDeclarations(`${LAB}/suites.yaml`, namesIn(LAB, '.lab.ts'))
  const operators = readDeclarations(`${OPERATORS}/suites.yaml`, namesIn(OPERATORS, '.operator.ts'))

  return {
    steps: [
      ...parts,
      ...lab.flatMap((entry) => entry.suites.map((name) => labScenario(name, entry))),
      ...operators.flatMap(({ suites }) => suites.map(operatorSuite)),
    ],
    sections: [
      { title: 'Core', prefix: '', declarations: core },
      { title: 'Lab', prefix: 'lab/', declarations: lab },
      { title: 'Kubernetes operators', prefix: 'operators/', declarations: operators },
    ],
  }
}

function namesIn(directory: string, suffix: string): string[] {
  return globSync(`${directory}/*${suffix}`).map((path) => basename(path, suffix))
}

function tierPart(part: Part): Step {
  return {
    ...part,
    command: [...WITHOUT_DRBD_9, ...part.command],
    isBuild: part.topics.length === 0,
    isInCi: !part.isLong,
  }
}

function longRun(name: string, line: string): Step {
  return { name: `long/${name}`, tier: 'long', topics: [], load: 1, command: line.split(' ') }
}

function simulationBatch(index: number): Step {
  const { firstSeed, seeds } = SIMULATION
  const range = `FROM=${firstSeed + index * seeds} SEEDS=${seeds}`
  return longRun(`simulation-${index + 1}`, `make sim ${range} JOBS=1`)
}

function labScenario(name: string, { versions }: Declaration): Step {
  const needsDrbd9 = versions.includes('drbd9')
  const environment = [...(needsDrbd9 ? ['env'] : WITHOUT_DRBD_9), 'LAB_FULL=1']

  return {
    name: `lab/${name}`,
    tier: 'lab',
    topics: [],
    load: ALONE,
    after: versions.includes('lab/zfsutils-linux') ? [ZFS] : [],
    needsVariables: [...new Set(versions.flatMap(variablesFor))],
    command: [...environment, 'vitest', 'run', '--config', 'test/lab/vitest.config.ts'],
    tests: [`${LAB}/${name}.lab.ts`],
    isVitest: true,
  }
}

/** The variables through which the user supplies a part. */
function variablesFor(part: string): string[] {
  if (part === 'drbd9') return ['LAB_DRBD9_KO']
  return part.startsWith('linbit/') ? ['LAB_DRBD_DEBS'] : []
}

function operatorSuite(name: string): Step {
  return {
    name: `operators/${name}`,
    tier: 'operators',
    topics: [],
    load: ALONE,
    command: ['vitest', 'run', '--config', `${OPERATORS}/vitest.config.ts`],
    tests: [`${OPERATORS}/${name}.operator.ts`],
    isVitest: true,
  }
}
