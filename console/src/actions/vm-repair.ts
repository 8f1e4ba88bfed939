/** Defines the dialogs that reinstall a VM, enter and leave rescue mode, and reset a password. */
import type { VirtualMachine } from '@keelson/shared/model'
import {
  reinstallVirtualMachine,
  rescueVirtualMachine,
  resetVirtualMachinePassword,
  unrescueVirtualMachine,
} from '@keelson/shared/web'
import { type Field, linesOf, type Values } from '../forms/index.ts'
import type { Action, RunContext } from './action.ts'
import { importCatalogImage, useBootImageOptions } from './catalog-image.ts'

const IMAGE_FIELD: Field = {
  name: 'image',
  label: 'Image',
  kind: 'choice',
  required: true,
  useOptions: (values) => useBootImageOptions({ ...values, source: 'image' }),
  errorPattern: /\bimage "/,
}

const KEYS_FIELD: Field = {
  name: 'keys',
  label: 'SSH public keys',
  kind: 'lines',
  hint: "One per line. Leave empty to use the VM's keys.",
  errorPattern: /ssh_keys/,
}

const FORCE_FIELD: Field = { name: 'force', label: 'Power off without a shutdown', kind: 'flag' }

const bootsOwnDisk = ({ meta, status }: VirtualMachine): boolean =>
  !meta.kubernetes && status.engine?.name !== 'KubeVirt' && !status.rescue

interface RestartRequest {
  readonly name: string
  readonly expectedUid: string
  readonly graceSeconds?: number
}

function restartRequest({ meta }: VirtualMachine, { force }: Values): RestartRequest {
  return { name: meta.name, expectedUid: meta.uid, ...(force === 'yes' && { graceSeconds: 0 }) }
}

/** Downloads a catalog image first. A request that names it cannot be checked before then. */
async function senderFor(
  { catalog, image }: Values,
  context: RunContext,
): Promise<RunContext['sendUnchecked']> {
  if (!catalog || catalog !== image) return context.send

  await importCatalogImage(catalog, context)
  return context.sendUnchecked
}

const RESET_PASSWORD: Action<VirtualMachine> = {
  title: 'Reset password',
  done: 'has the new password',
  method: 'ResetVirtualMachinePassword',
  isForOne: true,
  appliesTo: (vm) => bootsOwnDisk(vm) && vm.status.phase === 'Running',
  fieldsOf: ([vm]) => [
    {
      name: 'user',
      label: 'Account',
      kind: 'text',
      required: true,
      initial: vm?.spec.compute.guestOs === 'Windows' ? 'Administrator' : 'root',
      errorPattern: /^user:/,
    },
    {
      name: 'password',
      label: 'New password',
      kind: 'password',
      required: true,
      hint: 'The VM must run qemu-guest-agent.',
      errorPattern: /^password:/,
    },
  ],
  async run({ meta }, { password = '', user = '' }, { send }) {
    const request = { name: meta.name, expectedUid: meta.uid, user, password }
    await send(resetVirtualMachinePassword, request)
    return `a new password for ${user}`
  },
}

const RESCUE: Action<VirtualMachine> = {
  title: 'Rescue',
  done: 'started',
  method: 'RescueVirtualMachine',
  isForOne: true,
  appliesTo: bootsOwnDisk,
  fieldsOf: () => [
    { ...IMAGE_FIELD, hint: 'Choose another distribution than the one in the VM.' },
    KEYS_FIELD,
    FORCE_FIELD,
  ],
  async run(vm, values, context) {
    const { image = '', keys } = values
    const send = await senderFor(values, context)
    await send(rescueVirtualMachine, {
      ...restartRequest(vm, values),
      image,
      sshKeys: linesOf(keys),
    })

    return `boots a temporary disk with ${image}; its own disks stay attached`
  },
}

const UNRESCUE: Action<VirtualMachine> = {
  title: 'Leave rescue mode',
  done: 'started',
  method: 'UnrescueVirtualMachine',
  isForOne: true,
  appliesTo: ({ status }) => status.rescue !== undefined,
  fieldsOf: () => [FORCE_FIELD],
  async run(vm, values, { send }) {
    await send(unrescueVirtualMachine, {
      ...restartRequest(vm, values),
    })

    return 'the rescue system is shut down, and its disk is deleted'
  },
}

const REINSTALL: Action<VirtualMachine> = {
  title: 'Reinstall',
  done: 'started',
  method: 'ReinstallVirtualMachine',
  loses: true,
  isForOne: true,
  appliesTo: bootsOwnDisk,
  fieldsOf: () => [
    { ...IMAGE_FIELD, hint: 'It replaces all data on the boot disk.' },
    KEYS_FIELD,
    {
      name: 'keep',
      flag: 'keep-volume',
      label: 'Keep the old boot disk as a volume',
      kind: 'flag',
    },
    FORCE_FIELD,
  ],
  async run(vm, values, context) {
    const { image = '', keep, keys } = values
    const send = await senderFor(values, context)
    const response = await send(reinstallVirtualMachine, {
      ...restartRequest(vm, values),
      image,
      sshKeys: linesOf(keys),
      keepVolume: keep === 'yes',
      requestId: context.requestId ?? '',
    })

    const losses = (response?.deletedVolumes ?? []).map((volume) => `volume ${volume} is deleted`)
    return [`gets a new boot disk with ${image}`, ...losses].join('; ')
  },
}

export const REPAIR_ACTIONS: readonly Action<VirtualMachine>[] = [
  RESET_PASSWORD,
  RESCUE,
  UNRESCUE,
  REINSTALL,
]
