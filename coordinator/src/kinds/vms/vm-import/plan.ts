/**
 * Answers whether many imported VMs fit together. It runs the decisions that their imports and
 * starts would run, on a copy of the state, and repeats that with more nodes if they do not.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Guarantee, PlacementReport } from '@keelson/shared/model'
import { checkGuarantee, fleetView, placedRules, vmGuarantees } from '../../../placement/index.ts'
import {
  type ClusterState,
  createTrialState,
  policyId,
  type StateView,
  type Write,
} from '../../../state/index.ts'
import { copyState } from '../../cluster/node/state-copy.ts'
import type { Command, CommandOf, Decision } from '../../common/command.ts'
import { twinsOf, twinWrites } from './twin-nodes.ts'

/** One VM of the estate. */
export interface PlannedVm {
  readonly name: string
  /** Absent if the VM exists. */
  readonly create?: CommandOf<'CreateVirtualMachine'>
  readonly start: CommandOf<'UpdateVirtualMachine'>
  /** Why its request is invalid. */
  readonly problem?: string
}

/** What to place. */
export interface Estate {
  readonly vms: readonly PlannedVm[]
  readonly startEach: boolean
  readonly decide: (state: StateView, command: Command) => Decision
}

/** Where a VM would run, or why it would not. */
interface Outcome {
  readonly name: string
  readonly node: string
  readonly problem: string
  readonly runsOut: string
}

interface Attempt {
  readonly imports: Outcome[]
  readonly brokenGuarantee: string
}

/** The lists name the nodes of which the cluster needs a twin; undefined if twins do not help. */
export interface ImportPlan extends Attempt {
  readonly toFit: string[] | undefined
  readonly toKeepReserve: string[] | undefined
}

/** Yields wherever other work may run. */
type Steps<T> = Generator<undefined, T>

const MAX_ADDED_NODES = 64
const ANY_NODE: Guarantee = { failureDomain: '', losses: 1, mode: 'Enforce' }

export function* planImports(state: StateView, estate: Estate): Steps<ImportPlan> {
  const base = yield* copyState(state)
  const asItIs = yield* attempt(base, estate, [])

  /** Doubles the number of twins until it is enough, and then halves the interval. */
  function* fewestTwins(hasReserve: boolean): Steps<string[] | undefined> {
    function* isEnough(count: number): Steps<boolean> {
      const changes = [...twinWrites(base, count), ...(hasReserve ? [reservePolicy(base)] : [])]
      const result = changes.length > 0 ? yield* attempt(base, estate, changes) : asItIs
      return fits(result) && !(hasReserve && result.brokenGuarantee)
    }

    let [tooFew, enough] = [-1, 0]
    while (!(yield* isEnough(enough))) {
      if (enough === MAX_ADDED_NODES) return undefined

      tooFew = enough
      enough = 2 * enough || 1
    }

    while (enough - tooFew > 1) {
      const middle = Math.floor((tooFew + enough) / 2)
      if (yield* isEnough(middle)) enough = middle
      else tooFew = middle
    }

    return twinsOf(base, enough)
  }

  const toFit = yield* fewestTwins(false)
  const hasAll = fits(asItIs) && !asItIs.brokenGuarantee
  return { ...asItIs, toFit, toKeepReserve: hasAll ? [] : toFit && (yield* fewestTwins(true)) }
}

function fits({ imports }: Attempt): boolean {
  return imports.every(({ runsOut }) => !runsOut)
}

/** Without an enforced guarantee, the scheduler keeps no reserve however many nodes it has. */
function reservePolicy(state: StateView): Write {
  const id = policyId('Cluster', '')
  const blank = { scope: 'Cluster', name: '', version: 1, weights: {}, guarantees: [] } as const
  const policy = state.policies.get(id)?.versions.at(-1) ?? blank
  const guarantees = [ANY_NODE, ...policy.guarantees.filter(({ failureDomain }) => failureDomain)]
  return { kind: 'policy', id, value: { versions: [{ ...policy, guarantees }] } }
}

function* attempt(base: StateView, estate: Estate, changes: readonly Write[]): Steps<Attempt> {
  const { decide, startEach, vms } = estate
  const trial = createTrialState(base)
  trial.apply(changes, trial.revision + 1)

  const refusals = new Map<string, KeelsonError>()

  function* run(vm: PlannedVm, command: Command | undefined): Steps<void> {
    if (!command || vm.problem || refusals.has(vm.name)) return

    try {
      trial.apply(decide(trial, command).writes.map(asProvisioned), trial.revision + 1)
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error

      refusals.set(vm.name, error)
    }

    yield
  }

  for (const vm of vms) endImport(trial, vm.name)

  // The order matters: a halted VM's volumes are placed without regard to other halted VMs.
  for (const vm of vms) {
    yield* run(vm, vm.create)
    if (startEach) yield* run(vm, vm.start)
  }

  for (const vm of startEach ? [] : vms) yield* run(vm, vm.start)

  const imports = vms.map(({ name, problem }): Outcome => {
    const refusal = refusals.get(name)
    return {
      name,
      node: trial.virtualMachines.get(name)?.status.node ?? '',
      problem: problem ?? refusal?.message ?? '',
      runsOut: refusal?.report ? lastFilter(refusal.report as PlacementReport) : '',
    }
  })

  return { imports, brokenGuarantee: firstUnreplicated(trial, vms) ?? firstBrokenGuarantee(trial) }
}

/** By the time that a VM starts, its nodes have created its replicas. */
function asProvisioned(write: Write): Write {
  if (write.kind !== 'volume' || !write.value) return write

  const { status } = write.value
  const replicas = status.replicas.map((replica) =>
    replica.phase === 'Pending' ? { ...replica, phase: 'Ready' as const } : replica,
  )

  return { ...write, value: { ...write.value, status: { ...status, replicas } } }
}

/** A VM whose import is under way will start too. */
function endImport(trial: ClusterState, name: string): void {
  const { diskImport, ...vm } = trial.table('virtualMachine').get(name) ?? {}
  if (!diskImport) return

  const operation = trial.runningOperation('VirtualMachineImport', `vm/${name}`)
  const volumes = diskImport.disks.flatMap(({ volume }) => trial.volumes.get(volume) ?? [])
  const writes = [
    { kind: 'virtualMachine', id: name, value: vm },
    { kind: 'operation', id: operation?.meta.name ?? '', value: undefined },
    ...volumes.map((volume) => {
      const status = { ...volume.status, conditions: [], attachments: [], writers: [] }
      return { kind: 'volume', id: volume.meta.name, value: { ...volume, status } }
    }),
  ] as Write[]

  trial.apply(writes, trial.revision + 1)
}

/** The filter that rejected the last candidates, of a volume if one cannot be placed. */
function lastFilter({ funnel, parts = [] }: PlacementReport): string {
  const part = parts.find(({ placeable }) => !placeable)
  if (part) return lastFilter(part)

  const drops = funnel.filter((step, index) => step.remaining < (funnel[index - 1]?.remaining ?? 0))
  return drops.at(-1)?.filter ?? 'placement'
}

/** No guarantee covers such a VM, but it does not survive the loss of its node either. */
function firstUnreplicated(state: StateView, vms: readonly PlannedVm[]): string | undefined {
  const found = vms.find(({ name }) =>
    state.virtualMachines
      .get(name)
      ?.status.disks.some(({ volume }) => state.volumes.get(volume)?.spec.replicas === 1),
  )

  return found && `VM "${found.name}" has a disk with one replica`
}

/** The loss of any one node is checked even if no policy guarantees it. */
function firstBrokenGuarantee(state: StateView): string {
  const view = fleetView(state)
  const rules = placedRules(view)
  const ofPolicy = (vmGuarantees(state).get('') ?? []).filter(({ mode }) => mode !== 'Off')
  const guarantees = [ANY_NODE, ...ofPolicy]

  const checks = guarantees.flatMap((one) =>
    checkGuarantee(view.fleet, rules, one, 1 / guarantees.length),
  )

  return checks.find(({ holds }) => !holds)?.summary ?? ''
}
