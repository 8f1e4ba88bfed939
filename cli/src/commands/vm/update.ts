/**
 * `keelson vm update`: change a VM's CPUs, memory, disks, networks, labels, rules or run policy.
 */
import {
  DiskBus,
  RunPolicy,
  UpdateVirtualMachineRequest,
  UpdateVirtualMachineResponse,
  VirtualMachineServiceService,
  type VirtualMachineSpec,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  choice,
  defineVerb,
  labels,
  memoryBytes,
  mutationFlags,
  type Session,
  text,
  texts,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { placementView } from '../volume/index.ts'
import {
  diskFlags,
  disksOf,
  type ExistingVolumeRequest,
  interfacesOf,
  type NewInterfaceRequest,
  network,
} from '../workload-flags/index.ts'
import { descriptionFlags, withDescription } from './description.ts'
import { hardwareFlags, withHardwareChanges } from './hardware-flags.ts'
import { vmKind } from './kind.ts'
import { readVm } from './read.ts'
import { readSpec } from './spec-file.ts'
import { changesStartOrder, startOrderFlags, withStartOrder } from './start-order.ts'
import { waitForChange } from './wait.ts'

const RUN_POLICIES = {
  always: RunPolicy.RUN_POLICY_ALWAYS,
  halted: RunPolicy.RUN_POLICY_HALTED,
  manual: RunPolicy.RUN_POLICY_MANUAL,
  'rerun-on-failure': RunPolicy.RUN_POLICY_RERUN_ON_FAILURE,
  once: RunPolicy.RUN_POLICY_ONCE,
} as const

/** `vm update`. */
export const update = defineVerb({
  name: 'update',
  aliases: ['resize'],
  summary: "change a VM's CPUs, memory, disks, networks, labels, rules or run policy",
  description:
    'The VM stays on its node, so added resources must fit there. Disks, interfaces and added ' +
    'CPUs and memory are hotplugged into a running libvirt VM where possible. Changing a ' +
    'placement rule does not move the VM; see its Compliant condition. --file replaces the ' +
    'whole spec and accepts the output of vm show -o yaml. Fails if the VM was modified ' +
    'concurrently.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {
    cpu: wholeNumber('count', 'number of vCPUs', [1, 1024]),
    memory: memoryBytes('guest memory, such as 16GiB'),
    volume: diskFlags.volume,
    detach: texts('name', 'disks to detach, by name; their volumes are kept'),
    force: toggle('detach the boot or firmware disk even from a running VM'),
    network,
    unplug: texts('name', 'interfaces to remove, by name, such as eth1'),
    ...hardwareFlags,
    ...descriptionFlags,
    ...startOrderFlags,
    runPolicy: choice(
      ['always', 'halted', 'manual', 'rerun-on-failure', 'once'],
      'run policy of the VM',
    ),
    label: labels('labels to set; may be repeated'),
    removeLabel: texts('key', 'labels to remove; may be repeated'),
    file: text('file', 'YAML or JSON file that replaces the whole spec', {
      complete: 'file',
      short: 'f',
    }),
    ...mutationFlags,
  },
  examples: [
    'vm update web --cpu 8 --memory 32GiB',
    'vm update web --volume data --detach old',
    'vm update web --network lan=10.1.0.5 --unplug eth1',
    'vm update web --interface eth0,limit=500Mbit/s',
    'vm update legacy --disk-bus root=virtio --interface eth0,model=virtio',
    'vm update web --label tier=gold --remove-label spare',
    'vm update web --display-name "Web shop" --description "Ask Ada before a restart"',
    'vm update web --run-policy manual',
    'vm update web --start-order 2 --start-wait guest-agent --start-delay 30s',
    'vm update web --file web.yaml --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const { updateVirtualMachine } = VirtualMachineServiceService
    const runPolicy = flags.runPolicy && RUN_POLICIES[flags.runPolicy]
    const { cpu, cpuModel, description, displayName, file, guestOs, memory } = flags
    const lists = [
      flags.detach,
      flags.diskBus,
      flags.interface,
      flags.network,
      flags.unplug,
      flags.volume,
    ]

    const changesSpec =
      [cpu, cpuModel, description, displayName, file, guestOs, memory].some(
        (flag) => flag !== undefined,
      ) ||
      lists.flat().length > 0 ||
      changesStartOrder(flags)

    const request = UpdateVirtualMachineRequest.fromPartial({
      name,
      dryRun: flags.dryRun,
      ...(flags.force && { force: true }),
      setLabels: { ...flags.label },
      removeLabels: [...flags.removeLabel],
      ...(runPolicy !== undefined && { runPolicy }),
    })

    const get = () => readVm(session, name)

    const send = (expectedResourceVersion: bigint) =>
      client.call(updateVirtualMachine, { ...request, expectedResourceVersion })

    async function sendSpec(): Promise<UpdateVirtualMachineResponse> {
      const vm = await get()
      const { directory } = session.terminal
      const read = file === undefined ? undefined : await readSpec(directory, file)
      const base = withStartOrder(read?.spec ?? requireResponseField(vm.spec, 'spec'), flags)
      request.spec = withDescription(withHardwareChanges(changed(base, flags), flags), flags)

      // A whole spec has its own run policy.
      if (runPolicy !== undefined) request.spec.runPolicy = runPolicy

      request.runPolicy = undefined

      // The spec at the file's version is unknown, so any later change is a conflict.
      if (read?.resourceVersion) return send(read.resourceVersion)
      return updateIfSameSpec(vm, get, send)
    }

    const response = await (changesSpec ? sendSpec() : send(0n))
    if (!flags.dryRun) return tellChange(session, response, changesSpec)

    const json = UpdateVirtualMachineResponse.toJSON(response)
    const report = response.placementReport
    const subject = `vm/${name}`
    await session.print(
      report ? placementView(subject, { json, report }) : outcomeView(subject, 'would fit', json),
    )
  },
})

/** Shows the VM, and the changes that take effect only at its next start. */
async function tellChange(
  session: Session,
  response: UpdateVirtualMachineResponse,
  changesSpec: boolean,
): Promise<void> {
  const asked = requireResponseField(response.virtualMachine, 'machine')
  const virtualMachine = changesSpec ? await waitForChange(session, asked) : asked
  const json = UpdateVirtualMachineResponse.toJSON({ ...response, virtualMachine })
  await session.print(rowView(vmKind, virtualMachine, json))

  const { meta, status } = virtualMachine
  const remarks = status?.engine?.message.split('; ') ?? []
  const later = remarks.find((remark) => remark.endsWith('at the next start'))
  if (changesSpec && later) session.progress.note(`${later}: keelson vm restart ${meta?.name}`)
}

function changed(
  spec: VirtualMachineSpec,
  flags: {
    readonly cpu: number | undefined
    readonly memory: bigint | undefined
    readonly detach: readonly string[]
    readonly volume: readonly ExistingVolumeRequest[]
    readonly network: readonly NewInterfaceRequest[]
    readonly unplug: readonly string[]
  },
): VirtualMachineSpec {
  const { cpu, detach, memory, network, unplug, volume } = flags
  const missing = detach.find((name) => !spec.disks.some((disk) => disk.name === name))
  if (missing !== undefined) throw usageError(`--detach: the VM has no disk "${missing}"`)

  // The coordinator keeps a firmware disk that a spec omits, so this would silently do nothing.
  const firmware = spec.disks.find(({ bus }) => bus === DiskBus.DISK_BUS_FIRMWARE)
  if (firmware && detach.includes(firmware.name) && (spec.compute?.tpm || spec.compute?.firmware)) {
    throw usageError(`--detach: "${firmware.name}" holds the VM's UEFI variables and TPM state`)
  }

  const kept = spec.disks.filter(({ name }) => !detach.includes(name))
  const loose = unplug.find((name) => !spec.interfaces.some((one) => one.name === name))
  if (loose !== undefined) throw usageError(`--unplug: the VM has no interface "${loose}"`)

  const plugged = spec.interfaces.filter(({ name }) => !unplug.includes(name))
  return {
    ...spec,
    ...(spec.compute && {
      compute: {
        ...spec.compute,
        vcpus: cpu ?? spec.compute.vcpus,
        memoryBytes: memory ?? spec.compute.memoryBytes,
      },
    }),
    disks: [...kept, ...disksOf([], volume)],
    interfaces: [...plugged, ...interfacesOf(network, plugged)],
  }
}
