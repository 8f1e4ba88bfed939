/** Defines the dialogs that reinstall a VM, enter and leave rescue mode, and reset a password. */
import type { VirtualMachine } from '@keelson/shared/model'
import {
  callApi,
  reinstallVirtualMachine,
  rescueVirtualMachine,
  resetVirtualMachinePassword,
  unrescueVirtualMachine,
} from '@keelson/shared/web'
import { cli, type Field, linesOf, shellQuote, type Values } from '../forms/index.ts'
import type { Action } from './action.ts'
import { importCatalogImage, useBootImageOptions } from './catalog-image.ts'
import { withDeletedSnapshots, withEffects } from './consequences.ts'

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

function imageCommand(verb: string, { meta }: VirtualMachine, values: Values): string {
  const keys = linesOf(values.keys)
  const command = cli(verb, [meta.name], {
    image: values.image,
    'keep-volume': values.keep === 'yes',
    force: values.force === 'yes',
    'ssh-key': keys.length > 0 && '/dev/stdin',
  })
  if (keys.length === 0) return command
  return `printf '%s\\n' ${keys.map(shellQuote).join(' ')} | ${command}`
}

/** Downloads a catalog image before the action runs. */
function withImport(run: Action<VirtualMachine>['run']): Action<VirtualMachine>['run'] {
  return async (vm, values, dryRun, context) => {
    const { catalog, image } = values
    if (catalog && catalog === image) {
      if (dryRun) return `is checked after ${catalog} has been downloaded`

      await importCatalogImage(catalog, context.signal)
    }

    return run(vm, values, dryRun, context)
  }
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
  commandOf: ({ meta }, { user }) => cli('vm password set', [meta.name], { user }),
  async run({ meta }, { password = '', user = '' }, dryRun) {
    const request = { name: meta.name, expectedUid: meta.uid, user, password, dryRun }
    await callApi(resetVirtualMachinePassword, request)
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
  commandOf: (vm, values) => imageCommand('vm rescue enable', vm, values),
  run: withImport(async (vm, values, dryRun) => {
    const { image = '', keys } = values
    const request = { ...restartRequest(vm, values), image, sshKeys: linesOf(keys), dryRun }
    const response = await callApi(rescueVirtualMachine, request)
    return withEffects(
      `boots a temporary disk with ${image}; its own disks stay attached`,
      response,
    )
  }),
}

const UNRESCUE: Action<VirtualMachine> = {
  title: 'Leave rescue mode',
  done: 'started',
  method: 'UnrescueVirtualMachine',
  isForOne: true,
  appliesTo: ({ status }) => status.rescue !== undefined,
  fieldsOf: () => [FORCE_FIELD],
  commandOf: ({ meta }, { force }) =>
    cli('vm rescue disable', [meta.name], { force: force === 'yes' }),
  async run(vm, values, dryRun) {
    const response = await callApi(unrescueVirtualMachine, {
      ...restartRequest(vm, values),
      dryRun,
    })

    return withEffects('the rescue system is shut down, and its disk is deleted', response)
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
    { name: 'keep', label: 'Keep the old boot disk as a volume', kind: 'flag' },
    FORCE_FIELD,
  ],
  commandOf: (vm, values) => imageCommand('vm reinstall', vm, values),
  run: withImport(async (vm, values, dryRun, { requestId = '' }) => {
    const { image = '', keep, keys } = values
    const { deletedVolumes, deletions, effects } = await callApi(reinstallVirtualMachine, {
      ...restartRequest(vm, values),
      image,
      sshKeys: linesOf(keys),
      keepVolume: keep === 'yes',
      requestId,
      dryRun,
    })

    const losses = deletedVolumes.map((volume) => `volume ${volume} is deleted`)
    const outcome = [`gets a new boot disk with ${image}`, ...losses].join('; ')
    return withEffects(withDeletedSnapshots(outcome, deletions), { effects })
  }),
}

export const REPAIR_ACTIONS: readonly Action<VirtualMachine>[] = [
  RESET_PASSWORD,
  RESCUE,
  UNRESCUE,
  REINSTALL,
]
