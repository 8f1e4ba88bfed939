/** `keelson vm migrate`: migrate a VM to another node (live migration if it is running). */
import { MoveVirtualMachineResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { duration } from '../../output/index.ts'
import { rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  sizeBytes,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { placementView } from '../volume/index.ts'
import { vmKind } from './kind.ts'
import { readVm } from './read.ts'

/** `vm migrate`. */
export const move = defineVerb({
  name: 'migrate',
  summary: 'migrate a VM to another node (live migration if it is running)',
  description:
    'A live migration can be cancelled until it completes. Fails if the VM is pinned or its ' +
    'node is offline. The LiveMigratable condition in "vm show" reports whether live migration ' +
    'is possible.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {
    to: text('node', 'target node (default: chosen by the scheduler)', { complete: 'node' }),
    allowRestart: toggle('allow a shutdown and restart if live migration is not possible'),
    withLocalDisks: toggle('copy its unreplicated disks to the target first (needs DRBD)'),
    diskBandwidth: sizeBytes('limit of those copies in bytes per second, such as 100MiB', 'rate'),
    leaveSnapshots: toggle('accept that some snapshots cannot follow those disks'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'vm migrate web',
    'vm migrate web --to n4 --dry-run',
    'vm migrate web --to n4 --allow-restart',
    'vm migrate web --with-local-disks',
    'vm migrate web --no-wait',
  ],
  async run({ args: { name }, flags, session }) {
    const { allowRestart, dryRun, to = '' } = flags
    const client = await session.client()
    const { moveVirtualMachine } = VirtualMachineServiceService
    const request = {
      name,
      toNode: to,
      allowRestart,
      withLocalDisks: flags.withLocalDisks,
      diskBandwidthBytesPerSecond: BigInt(flags.diskBandwidth ?? 0),
      leaveSnapshots: flags.leaveSnapshots,
      dryRun,
    }

    const response = await client.call(moveVirtualMachine, request)
    for (const warning of response.warnings) session.progress.warn(warning)
    const json = MoveVirtualMachineResponse.toJSON(response)
    const report = response.placementReport
    if (dryRun) return session.print(placementView(`vm/${name}`, { json, report }))

    if (!flags.wait || response.operation === '') {
      return session.print(rowView(vmKind, response.virtualMachine, json))
    }

    const { message, meta, finishedAt } = await waitForOperation(session, response.operation)
    if (meta?.createdAt && finishedAt) {
      const tookMs = finishedAt.getTime() - meta.createdAt.getTime()
      session.progress.note(`vm/${name} ${message} in ${duration(tookMs)}`)
    }

    const virtualMachine = await readVm(session, name)
    const moved = MoveVirtualMachineResponse.toJSON({ ...response, virtualMachine })
    await session.print(rowView(vmKind, virtualMachine, moved))
  },
})
