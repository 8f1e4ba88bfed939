/** `keelson vm`: create, update, start, stop and migrate VMs. */

import {
  type DeleteVirtualMachineResponse,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { localName } from '@keelson/shared/model'
import { defineNoun, metricsVerbs, protectionVerbs } from '../../noun/index.ts'
import type { View } from '../../output/index.ts'
import type { Values } from '../../resource/index.ts'
import { defineGroup, text, toggle } from '../../verb/index.ts'
import { explainVm } from '../placement/explain.ts'
import { snapshotGroup } from '../vm-snapshot/index.ts'
import { reinstall, rescue, unrescue } from './boot-disk.ts'
import { clone } from './clone.ts'
import { console } from './console.ts'
import { create } from './create.ts'
import { importVms } from './import/index.ts'
import { inventory } from './inventory.ts'
import { vmKind } from './kind.ts'
import { createFromManifest, exportedSpec } from './manifest.ts'
import { withCurrentStorage, withStoredStorage } from './migrated-disks.ts'
import { move } from './move.ts'
import { restart, start, stop } from './power.ts'
import { resetPassword } from './reset-password.ts'
import { rollback } from './rollback.ts'
import { screen } from './screen.ts'
import { ssh } from './ssh.ts'
import { top } from './top.ts'
import { update } from './update.ts'
import { vnc } from './vnc.ts'
import { VM_STATES, waitForVm } from './wait.ts'

export const vm = defineNoun(
  'manage virtual machines',
  {
    resource: 'VirtualMachine',
    kind: vmKind,
    example: 'web',
    isTenantOwned: true,
    list: {
      filters: {
        node: text('name', 'filter by node', { complete: 'node' }),
        tenant: text('name', 'filter by tenant'),
      },
      examples: ['vm list', 'vm list --node n1 -o wide', 'vm list -l app=db -o json'],
    },
    show: {
      summary: "show a VM's node, placement rules, reservations, disks and conditions",
    },
    remove: {
      summary: 'delete a VM and the volumes created with it',
      description:
        'A running VM is stopped first. Volumes marked keep and volumes created separately are ' +
        'not deleted. Use --dry-run to list the volumes that would be deleted.',
      flags: {
        keepVolumes: toggle("keep all of the VM's volumes"),
        force: toggle('delete even if Kubernetes manages the VM, and do not wait for it to stop'),
      },
      examples: ['vm delete web', 'vm delete web --keep-volumes', 'vm delete web --dry-run'],
      view: withVolumes,
    },
    wait: waitForVm,
    states: VM_STATES,
    manifest: {
      spec: 'completed',
      makes: volumesMade,
      create: createFromManifest,
      exported: exportedSpec,
      current: withCurrentStorage,
      complete: withStoredStorage,
    },
  },
  [
    create,
    importVms,
    update,
    start,
    stop,
    restart,
    move,
    snapshotGroup,
    rollback,
    clone,
    reinstall,
    defineGroup('rescue', 'boot a VM from a rescue disk, or from its own again', [
      rescue,
      unrescue,
    ]),
    defineGroup('password', 'set a password in a running VM', [resetPassword]),
    protectionVerbs('VM', 'web', VirtualMachineServiceService.protectVirtualMachine),
    ssh,
    console,
    vnc,
    screen,
    explainVm,
    defineGroup('inventory', 'export VMs for Ansible', [inventory]),
    metricsVerbs({ kind: vmKind, example: 'web' }, top),
  ],
)

function volumesMade(vm: string, { disks = [] }: Values): (readonly [string, Values])[] {
  return (disks as readonly Values[]).flatMap((disk) => {
    if (!disk.newVolume) return []

    const { name, spec = {} } = disk.newVolume as Values
    return [[`volume/${localName(String(name || `${vm}-${disk.name}`))}`, spec as Values] as const]
  })
}

function withVolumes(
  outcome: View,
  { deletedVolumes }: DeleteVirtualMachineResponse,
  { dryRun, force }: Readonly<Record<string, unknown>>,
): View {
  const volumes = deletedVolumes.map((volume) => `volume/${volume}`).join(', ')

  // The record is gone at once, whereas its node still gives the guest time to shut down.
  const note =
    force && !dryRun
      ? '; its guest may run on, and keep its volumes, until its node has stopped it'
      : ''

  const suffix = `${volumes && `, with ${volumes}`}${note}`
  return { ...outcome, human: (style) => `${outcome.human(style).trimEnd()}${suffix}\n` }
}
