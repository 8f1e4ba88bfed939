/** The situations that requests meet: each kind of operation, each hold, and other VM states. */
import { OPERATION_KINDS, type OperationKind } from '@keelson/shared/model'
import { withPartialRestore } from '../../../coordinator/src/kinds/common/partial-restore.ts'
import { type VmHoldKind, vmRunState } from '../../../coordinator/src/kinds/index.ts'
import type { VmRecord } from '../../../coordinator/src/state/index.ts'
import type { Request } from '../random-requests.ts'
import { anyNode, type DrawRequest, OPERATION_REQUESTS, OTHER_REQUESTS } from './requests.ts'
import type { Run } from './run.ts'
import type { Subject } from './world.ts'

/** A state of the cluster that lasts for some steps. */
export interface Situation {
  /** Starts it, and returns the objects that it concerns; undefined if a request was refused. */
  enter(run: Run, subject: Subject): Promise<Subject | undefined>
  lasts(run: Run, subject: Subject): boolean
  /** The VM need not run at the end. */
  readonly stopsVm?: true
}

type Enter = Situation['enter']

const MAX_STEPS = 40

/** The compiler demands an entry for a new hold. */
const HOLDS: Readonly<Record<VmHoldKind, Enter>> = {
  Suspension: (run, subject) => stopWith(run, subject, suspension(subject)),
  Shutdown: (run, subject) => stopWith(run, subject, ['ShutDownCluster', {}]),
  Reinstall: sending(OPERATION_REQUESTS.VirtualMachineReinstall),
  Rescue: sending(OPERATION_REQUESTS.VirtualMachineRescue),
  Rollback: sending(OPERATION_REQUESTS.VirtualMachineRollback),

  async Clone(run, { tenant, vm }) {
    const fields = { virtualMachine: vm, name: 'twin', start: true, nodes: [anyNode(run)] }
    if (await run.send(['CloneVirtualMachine', fields])) return undefined
    return { tenant, vm: `${tenant}/twin`, volume: `${tenant}/twin-root` }
  },

  /** Writes the mark into the store, because a real restore takes ten minutes to give up. */
  async PartialRestore(run, subject) {
    const { cluster } = run
    await stopWith(run, subject, suspension(subject))

    const records = new Map(await cluster.records())
    const key = `volume/${vmOf(run, subject)!.status.disks[0]!.volume}`
    const stored = JSON.parse(records.get(key)!)
    const marked = withPartialRestore(stored.r, 'before-restore', cluster.clock.now())
    await cluster.restart(records.set(key, JSON.stringify({ ...stored, r: marked })))
    run.follow()
    await cluster.connect()

    await run.send(['ResumeTenant', { name: subject.tenant }])
    return subject
  },

  async DiskOperation(run, subject) {
    await stopWith(run, subject, suspension(subject))
    const entered = await sending(OPERATION_REQUESTS.VolumeMigration)(run, subject)
    await run.send(['ResumeTenant', { name: subject.tenant }])
    return entered
  },

  /** The VM is restricted to the target of its disk's move, which is then cancelled. */
  async DisksElsewhere(run, { tenant }) {
    const subject = { tenant, vm: `${tenant}/db`, volume: `${tenant}/db-root` }
    await stopWith(run, subject, suspension(subject))

    const entered = await sending(OPERATION_REQUESTS.VolumeMove)(run, subject)
    if (!entered) {
      // Frees the nodes that the disk's anti-affinity rules out, for the next attempt.
      await run.send(['DeleteSnapshot', { name: `${tenant}/manual` }])
      await run.cluster.settle()
      await run.send(['DeleteVolume', { name: `${tenant}/files` }])
      return undefined
    }

    const specPatch = { rules: { nodes: [vmOf(run, subject)!.status.node] } }
    await run.send([
      'UpdateVirtualMachine',
      { name: subject.vm, updateMask: 'rules.nodes', specPatch },
    ])
    await sending(OTHER_REQUESTS.Cancel!)(run, subject)
    await run.send(['ResumeTenant', { name: tenant }])
    return entered
  },
}

const OTHER_STATES: Readonly<Record<string, Situation>> = {
  'a stopped VM': {
    stopsVm: true,
    enter: sending((_, { vm }) => [
      'UpdateVirtualMachine',
      { name: vm, runPolicy: 'RUN_POLICY_HALTED' },
    ]),
    lasts: (run, subject) => vmOf(run, subject)?.status.node === '',
  },
  'rescue mode': {
    enter: HOLDS.Rescue,
    lasts(run, subject) {
      const vm = vmOf(run, subject)
      return vm?.status.rescue !== undefined && !vm.bootChange
    },
  },
  'maintenance mode': {
    enter: sending((run, subject) => [
      'DrainNode',
      { name: vmOf(run, subject)?.status.node, keepReplicas: true },
    ]),
    lasts: ({ cluster }) => [...cluster.state.nodes.values()].some(({ spec }) => !spec.schedulable),
  },
  'an exceeded quota': {
    enter: sending((_, { tenant }) => [
      'UpdateTenant',
      {
        name: tenant.split('-')[0],
        updateMask: 'quota.cpuMillis',
        specPatch: { quota: { cpuMillis: 1_000 } },
      },
    ]),
    lasts: () => true,
  },
}

/** By the name in the test's title. */
export const SITUATIONS: ReadonlyMap<string, Situation> = new Map([
  ...OPERATION_KINDS.map((kind) => [`operation ${kind}`, during(kind)] as const),
  ...Object.entries(HOLDS).map(([kind, enter]) => [`hold ${kind}`, heldBy(kind, enter)] as const),
  ...Object.entries(OTHER_STATES),
])

/** Steps until the condition holds; returns whether it did in time. */
export async function stepUntil(run: Run, isReached: () => boolean): Promise<boolean> {
  for (let step = 0; step < MAX_STEPS && !isReached(); step++) await run.step()
  return isReached()
}

function during(kind: OperationKind): Situation {
  const lasts = ({ cluster }: Run): boolean =>
    cluster.state.runningOperations().some((operation) => operation.kind === kind)

  return {
    lasts,
    async enter(run, subject) {
      await sending(OPERATION_REQUESTS[kind])(run, subject)
      return lasts(run) ? subject : undefined
    },
  }
}

function heldBy(kind: string, enter: Enter): Situation {
  return {
    enter,
    lasts(run, subject) {
      const vm = vmOf(run, subject)
      return vm !== undefined && vmRunState(run.cluster.state, vm).hold?.kind === kind
    },
  }
}

function sending(draw: DrawRequest): Enter {
  return async (run, subject) => {
    const request = await draw(run, subject)
    return request && !(await run.send(request)) ? subject : undefined
  }
}

function suspension({ tenant }: Subject): Request {
  return ['SuspendTenant', { name: tenant, stopVms: true }]
}

async function stopWith(run: Run, subject: Subject, request: Request): Promise<Subject> {
  await run.send(request)
  await stepUntil(run, () => vmOf(run, subject)?.status.phase === 'Stopped')
  await run.cluster.wait(1)
  return subject
}

function vmOf({ cluster }: Run, { vm }: Subject): VmRecord | undefined {
  return cluster.state.virtualMachines.get(vm)
}
