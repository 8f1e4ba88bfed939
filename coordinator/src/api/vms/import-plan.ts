/** The PlanImports handler, which places a whole estate on a copy of the cluster. */
import { setImmediate } from 'node:timers/promises'
import type { ImportVirtualMachineRequest, VirtualMachineServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type CommandOf, decide, type PlannedVm, planImports } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { creation } from './virtual-machines.ts'

/** Quotas and limits apply only to the requests of users. */
const ACTOR = 'user/planner'

/** An imported guest is already configured, and may still have its old addresses. */
export function importCreation(
  term: Term,
  actor: string,
  request: ImportVirtualMachineRequest,
): CommandOf<'CreateVirtualMachine'> {
  const noDefaults = { noDefaultNetwork: true, noDefaultCloudInit: true, noSavedKeys: true }
  return creation(term, actor, { ...request, ...noDefaults })
}

export function importPlanHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async planImports({ imports, startEach }, context) {
      requireReadAccess(context)

      const term = current()
      const { admission, pipeline } = term

      // Agents' messages are processed between any two steps.
      async function pause(): Promise<void> {
        await setImmediate()
        context.signal.throwIfAborted()
      }

      function admit(request: ImportVirtualMachineRequest): PlannedVm {
        const { name } = request
        const unchanged = { setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
        const start = { ...unchanged, name, runPolicy: 'Always' } as const
        const vm = { name, start: admission.plain('UpdateVirtualMachine', ACTOR, start) }
        if (pipeline.state.virtualMachines.has(name)) return vm

        try {
          return { ...vm, create: importCreation(term, ACTOR, { ...request, dryRun: false }) }
        } catch (error) {
          if (!(error instanceof KeelsonError)) throw error
          return { ...vm, problem: error.message }
        }
      }

      const vms: PlannedVm[] = []
      for (const request of imports) {
        vms.push(admit(request))
        await pause()
      }

      const planning = planImports(pipeline.state, { decide, startEach, vms })
      let step = planning.next()
      for (; !step.done; step = planning.next()) await pause()

      await pipeline.settled()

      const { toFit, toKeepReserve, ...plan } = step.value
      return {
        ...plan,
        toFit: toFit && { like: toFit },
        toKeepReserve: toKeepReserve && { like: toKeepReserve },
      }
    },
  }
}
