/** `keelson vm-snapshot create`: take a snapshot of a VM's disks, firmware state and spec. */
import { CreateVmSnapshotResponse, VmSnapshotServiceService } from '@keelson/shared/api'
import {
  outcomeView,
  requireResponseField,
  rowView,
  subjectOf,
  timestampedName,
} from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  optionalArgument,
  safeRetryFlags,
  type Verb,
  waitFlags,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { vmSnapshotKind } from './kind.ts'

/** `vm-snapshot create`. */
export const create: Verb = defineVerb({
  name: 'create',
  summary: "take a snapshot of a VM's disks, firmware state and spec",
  description:
    'All writable disks are from one point in time. If the guest runs qemu-guest-agent, its ' +
    'file systems are frozen first. Memory is not saved. Snapshot names are unique in a tenant.',
  args: {
    vm: argument('name of the VM', 'vm'),
    name: optionalArgument('name of the snapshot (default: the VM and the time in UTC)'),
  },
  flags: {
    label: labels('labels to set; may be repeated'),
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['vm-snapshot create web', 'vm-snapshot create web before-upgrade'],
  async run({ args, flags: { dryRun, label, requestId, wait }, session }) {
    const client = await session.client()
    const { createVmSnapshot, getVmSnapshot } = VmSnapshotServiceService
    const name = args.name ?? timestampedName(args.vm, session.terminal.clock.now())
    const request = { name, virtualMachine: args.vm, labels: { ...label }, dryRun }
    const response = await client.callOnce(createVmSnapshot, request, requestId)
    const begun = requireResponseField(response.vmSnapshot, `VM snapshot "${name}"`)
    const json = CreateVmSnapshotResponse.toJSON(response)
    if (dryRun) {
      return session.print(outcomeView(subjectOf(vmSnapshotKind, begun), 'would be taken', json))
    }

    if (!wait || response.operation === '') {
      return session.print(rowView(vmSnapshotKind, begun, json))
    }

    session.progress.note((await waitForOperation(session, response.operation)).message)

    const { vmSnapshot } = await client.call(getVmSnapshot, { name: vmSnapshotKind.id(begun) })
    const taken = CreateVmSnapshotResponse.toJSON({ ...response, vmSnapshot })
    await session.print(rowView(vmSnapshotKind, vmSnapshot, taken))
  },
})
