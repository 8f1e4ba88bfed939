/** `keelson vm rollback`: roll a VM back to one of its snapshots. */
import {
  RollbackVirtualMachineResponse,
  RunPolicy,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { qualifiedName, scopeOf } from '@keelson/shared/model'
import { withRequestId } from '../../client/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  safeRetryFlags,
  toggle,
  type Verb,
  waitFlags,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { vmKind } from './kind.ts'

const HALTED = RunPolicy.RUN_POLICY_HALTED

/** `vm rollback`. */
export const rollback: Verb = defineVerb({
  name: 'rollback',
  summary: 'roll a VM back to one of its snapshots',
  description:
    'Restores the disks, firmware state, CPUs and memory size. Data written after the snapshot ' +
    'is lost. Disks added since are detached, and their volumes are kept. Addresses and ' +
    'placement rules do not change.',
  args: {
    name: argument('name of the VM', 'vm'),
    snapshot: argument('name of the VM snapshot', 'vm-snapshot'),
  },
  flags: {
    restart: toggle('if the VM is running, shut it down first and start it afterward'),
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'vm rollback web before-upgrade --dry-run',
    'vm rollback web before-upgrade --restart',
  ],
  run: ({ args, flags, session }) =>
    withRequestId(flags, session.progress, async (requestId) => {
      const { dryRun, restart, wait } = flags
      const { name } = args
      const snapshot = qualifiedName(scopeOf(name), args.snapshot)
      const client = await session.client()
      const { getVirtualMachine, rollbackVirtualMachine } = VirtualMachineServiceService
      const response = await client.call(rollbackVirtualMachine, {
        name,
        snapshot,
        restart,
        dryRun,
        requestId,
      })

      for (const volume of response.detachedVolumes) {
        session.progress.warn(`volume/${volume} is not in the snapshot: the rollback detaches it`)
      }

      for (const volume of response.overwrittenVolumes) {
        session.progress.note(`the rollback overwrites volume/${volume}`)
      }

      if (dryRun || !wait) {
        const outcome = `${dryRun ? 'would be' : 'is being'} rolled back to vm-snapshot/${snapshot}`
        const json = RollbackVirtualMachineResponse.toJSON(response)
        return session.print(outcomeView(`vm/${name}`, outcome, json))
      }

      const { message } = await waitForOperation(session, response.operation)
      const { virtualMachine } = await client.call(getVirtualMachine, { name })

      // The retry of a completed rollback has no run policy to restore.
      const runPolicy = response.virtualMachine?.status?.rollback?.runPolicy ?? HALTED
      if (runPolicy !== HALTED && virtualMachine?.spec?.runPolicy === HALTED) {
        throw new KeelsonError('ABORTED', `VM "${name}" was ${message}`, {
          details: [`keelson vm start ${name}`],
        })
      }

      const json = RollbackVirtualMachineResponse.toJSON({ ...response, virtualMachine })
      await session.print(rowView(vmKind, virtualMachine, json))
    }),
})
