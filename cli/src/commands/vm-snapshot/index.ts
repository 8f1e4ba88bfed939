/**
 * `keelson vm-snapshot`, also `keelson vm snapshot`: create, inspect and delete snapshots of whole
 * VMs.
 */
import {
  SnapshotPhase,
  VirtualMachineServiceService,
  VmSnapshotServiceService,
} from '@keelson/shared/api'
import { defineNoun, waiterFor } from '../../noun/index.ts'
import { isGroup, type Session, text, type VerbGroup } from '../../verb/index.ts'
import { snapshotPhase } from '../snapshot/index.ts'
import { volumeReady } from '../volume/index.ts'
import { create } from './create.ts'
import { vmSnapshotKind } from './kind.ts'

export const vmSnapshot = defineNoun(
  'manage VM snapshots',
  {
    resource: 'VmSnapshot',
    kind: vmSnapshotKind,
    example: 'before-upgrade',
    isTenantOwned: true,
    list: {
      filters: { vm: text('name', 'only snapshots of this VM', { complete: 'vm' }) },
      fields: { vm: 'virtualMachine' },
      examples: ['vm-snapshot list', 'vm-snapshot list --vm web'],
    },
    show: { summary: 'show a VM snapshot and its disks' },
    remove: {
      summary: 'delete a VM snapshot and its data',
      description: 'Clones are not affected. Fails while a rollback or clone reads the snapshot.',
    },
    wait: waiterFor({
      resource: 'VmSnapshot',
      kind: vmSnapshotKind,
      isReady: ({ status }) => status?.phase === SnapshotPhase.SNAPSHOT_PHASE_READY,
      standing: ({ status }) => ({
        summary: snapshotPhase(status),
        problems: status?.message ? [status.message] : [],
      }),
    }),
    manifest: {
      create: (_, { virtualMachine = '' }) => ({
        method: VmSnapshotServiceService.createVmSnapshot,
        request: { virtualMachine },
        prepare: (session) => disksReady(session, String(virtualMachine)),
      }),
    },
  },
  [create],
)

/** The same verbs under `keelson vm`. */
export const snapshotGroup: VerbGroup = {
  name: 'snapshot',
  summary: vmSnapshot.summary,
  verbs: vmSnapshot.verbs.map((verb) =>
    isGroup(verb)
      ? verb
      : {
          ...verb,
          examples: verb.examples.map((line) => line.replace('vm-snapshot', 'vm snapshot')),
        },
  ),
}

async function disksReady(session: Session, name: string): Promise<void> {
  const client = await session.client()
  const found = await client.call(VirtualMachineServiceService.getVirtualMachine, { name })
  for (const { volume } of found.virtualMachine?.status?.disks ?? []) {
    await volumeReady(session, volume)
  }
}
