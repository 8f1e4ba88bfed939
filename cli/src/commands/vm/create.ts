/** `keelson vm create`: create a VM and its volumes. */

import {
  type BatchCreateVirtualMachineResult,
  BatchCreateVirtualMachinesResponse,
  type CloudInit,
  type ComputeDemand,
  type CreateVirtualMachineRequest,
  CreateVirtualMachineResponse,
  Firmware,
  RunPolicy,
  type VirtualMachine,
  VirtualMachineServiceService,
  VirtualMachineSpec,
} from '@keelson/shared/api'
import { CODES, type Code, KeelsonError } from '@keelson/shared/errors'
import { checkScopedName, scopeOf } from '@keelson/shared/model'
import { listJson, listView, outcomeView, rowView } from '../../resource/index.ts'
import {
  argument,
  choice,
  defineVerb,
  labels,
  mutationFlags,
  negatable,
  optionalWait,
  type Session,
  text,
  texts,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { cloudInitFlags, cloudInitOf } from '../cloud-init/index.ts'
import { importIfMissing } from '../image/catalog.ts'
import { disksWithImage, hasImage, imageDiskFlags } from '../image/from-image.ts'
import { placementView, volumeReady } from '../volume/index.ts'
import {
  type ComputeValues,
  computeFlags,
  computeOf,
  diskFlags,
  disksOf,
  type ExistingVolumeRequest,
  GUEST_SYSTEMS,
  guestOs,
  interfacesOf,
  locality,
  localityOf,
  type NewDiskRequest,
  type NewInterfaceRequest,
  network,
  type RuleValues,
  ruleFlags,
  rulesOf,
} from '../workload-flags/index.ts'
import { descriptionFlags, withDescription } from './description.ts'
import { vmKind } from './kind.ts'
import { readSpec } from './spec-file.ts'
import { type StartOrderValues, startOrderFlags, withStartOrder } from './start-order.ts'
import { waitForRunning } from './wait.ts'

const FIRMWARE = {
  bios: Firmware.FIRMWARE_UNSPECIFIED,
  uefi: Firmware.FIRMWARE_UEFI,
  'uefi-secure-boot': Firmware.FIRMWARE_UEFI_SECURE_BOOT,
} as const

/** `vm create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a VM and its volumes',
  description:
    'The VM and its new volumes are placed together: if any part does not fit, nothing is ' +
    'created. Repeating the command with the same parameters is safe. --file takes a spec in ' +
    'the format of vm show -o yaml, and flags add to it. Omitted values come from ' +
    'cluster vm-defaults show.',
  args: { name: argument('name of the VM') },
  flags: {
    ...computeFlags,
    firmware: choice(['bios', 'uefi', 'uefi-secure-boot'], 'boot firmware (default: bios)'),
    tpm: toggle('add a virtual TPM, whose state moves with the VM'),
    guestOs,
    cpuModel: text(
      'name',
      'guest CPU model; "baseline" selects the newest model that all eligible nodes support (default: see cluster vm-defaults)',
    ),
    priority: wholeNumber('number', 'higher values get capacity first at a failover (default: 0)', [
      0,
      2 ** 31 - 1,
    ]),
    ...startOrderFlags,
    ...imageDiskFlags,
    volume: diskFlags.volume,
    network,
    defaultNetwork: negatable('do not attach the default network'),
    ...cloudInitFlags,
    savedKeys: negatable("do not authorize the owner's saved SSH keys"),
    guestAgent: negatable('do not install qemu-guest-agent in a catalog image'),
    loginUser: text('name', 'account of the image that vm ssh logs in to'),
    locality,
    node: texts('name', 'place only on these nodes; may be repeated', { complete: 'node' }),
    ...ruleFlags,
    halted: toggle('create the VM without starting it'),
    tenant: text('name', 'owning tenant (default: none, owned by the administrator)'),
    ...descriptionFlags,
    label: labels('labels to set; may be repeated'),
    file: text('file', 'YAML or JSON file with the VM spec', { complete: 'file' }),
    count: wholeNumber(
      'count',
      'number of VMs to create as one batch, named name-1, name-2, …',
      [1, 256],
    ),
    ...mutationFlags,
    wait: optionalWait(
      'wait until the guest is running, or with --halted until its disks are ready',
    ),
  },
  examples: [
    'vm create web --image debian-13',
    'vm create web --image debian-13 --ssh-key ~/.ssh/id_ed25519.pub --network lan',
    'vm create web --cpu 4 --memory 16GiB --disk 100GiB,replicas=2',
    'vm create db --cpu 8 --memory 64GiB --dedicated --hugepages 1GiB --numa single --volume data',
    'vm create web --cpu 2 --memory 4GiB --disk 20GiB --count 12 --spread web:rack:4',
    'vm create web --disk 40GiB,image=debian-13 --cpu 4 --memory 8GiB --user-data web.yaml',
    'vm create db --cpu 2 --memory 4GiB --volume data --network lan=10.1.0.5 --network public',
    'vm create gpu --cpu 8 --memory 32GiB --device 10de:1eb8=2 --node-selector tier=gold',
    'vm create win --cpu 4 --memory 8GiB --guest-os windows --firmware uefi-secure-boot --tpm --disk 80GiB --volume setup,cd',
    'vm create legacy --cpu 2 --memory 4GiB --volume old,bus=sata --network lan,model=e1000e,limit=1Gbit/s',
    'vm create web --file web.yaml --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const spec = withDescription(await specOf(session, flags), flags)
    for (const { source } of spec.disks) {
      const image = source?.$case === 'newVolume' && source.value.spec?.image
      const owner = flags.tenant ?? scopeOf(name)
      if (image && (await importIfMissing(session, image, owner, flags.dryRun)) && flags.dryRun) {
        const outcome = 'would be imported first; the VM can be checked only after that'
        return session.print(outcomeView(`image/${image}`, outcome, { missingImage: image }))
      }
    }

    const request = (vm: string): CreateVirtualMachineRequest => ({
      name: vm,
      spec,
      dryRun: flags.dryRun,
      tenant: flags.tenant ?? '',
      labels: { ...flags.label },
      noDefaultNetwork: !flags.defaultNetwork || undefined,
      noSavedKeys: !flags.savedKeys || undefined,
    })

    const waits = flags.wait && !flags.dryRun
    if (flags.count !== undefined) {
      const names = Array.from({ length: flags.count }, (_, index) => `${name}-${index + 1}`)
      checkNames(names.at(-1) ?? name, spec)
      return createMany(session, names.map(request), waits)
    }

    const client = await session.client()
    const { createVirtualMachine } = VirtualMachineServiceService
    const response = await client.call(createVirtualMachine, request(name))
    const report = response.placementReport
    if (response.migrationWarning) session.progress.note(`Warning: ${response.migrationWarning}`)
    if (response.loginWarning) session.progress.warn(response.loginWarning)

    if (waits) response.virtualMachine &&= await waitForCreated(session, response.virtualMachine)

    const json = CreateVirtualMachineResponse.toJSON(response)
    if (flags.dryRun) {
      return session.print(
        placementView(`vm/${name}`, { json, report, created: response.virtualMachine }),
      )
    }

    await session.print(rowView(vmKind, response.virtualMachine, json))

    const hint = loginHint(name, response.virtualMachine?.spec)
    if (hint && !response.loginWarning) session.progress.note(hint)
  },
})

async function waitForCreated(session: Session, vm: VirtualMachine): Promise<VirtualMachine> {
  const policy = vm.spec?.runPolicy
  const staysOff = policy === RunPolicy.RUN_POLICY_HALTED || policy === RunPolicy.RUN_POLICY_MANUAL
  if (!staysOff) return waitForRunning(session, vm)

  for (const { volume } of vm.status?.disks ?? []) await volumeReady(session, volume)
  return vm
}

function loginHint(name: string, spec: VirtualMachineSpec | undefined): string | undefined {
  if (!spec?.cloudInit?.loginUser) return undefined

  if (spec.cloudInit.sshKeys.length === 0 && spec.cloudInit.userData === '') {
    return 'Warning: the VM has no SSH key. Save one with "keelson ssh-key create", then recreate the VM.'
  }

  if (spec.interfaces.length === 0) return 'Warning: the VM has no network, so SSH cannot reach it.'
  return `To log in: keelson vm ssh ${name}`
}

interface SpecValues extends ComputeValues, RuleValues, StartOrderValues {
  readonly disk: readonly NewDiskRequest[]
  readonly image: string | undefined
  readonly firmware: keyof typeof FIRMWARE | undefined
  readonly tpm: boolean
  readonly guestOs: keyof typeof GUEST_SYSTEMS | undefined
  readonly cpuModel: string | undefined
  readonly priority: number | undefined
  readonly volume: readonly ExistingVolumeRequest[]
  readonly network: readonly NewInterfaceRequest[]
  readonly sshKey: readonly string[]
  readonly userData: string | undefined
  readonly locality: 'required' | 'preferred' | 'ignored' | undefined
  readonly halted: boolean
  readonly guestAgent: boolean
  readonly loginUser: string | undefined
  readonly file: string | undefined
}

async function specOf(session: Session, flags: SpecValues): Promise<VirtualMachineSpec> {
  const { directory } = session.terminal
  const base =
    flags.file === undefined
      ? VirtualMachineSpec.fromPartial({})
      : (await readSpec(directory, flags.file)).spec

  const { interfaces } = base
  const isFromImage =
    flags.image !== undefined || hasImage(base) || flags.disk.some(({ spec }) => spec.image)

  const given = await cloudInitOf(directory, flags, base.cloudInit)
  const newDisks = disksWithImage(flags)
  const disks = [...base.disks, ...disksOf(newDisks, flags.volume, base.disks.length)]

  // A new system gets its host name and addresses from cloud-init, even without keys.
  const cloudInit: CloudInit | undefined =
    given ?? (isFromImage || flags.loginUser ? { sshKeys: [], userData: '' } : undefined)

  return {
    ...withStartOrder(base, flags),
    runPolicy: flags.halted ? RunPolicy.RUN_POLICY_HALTED : base.runPolicy,
    compute: withHardware(computeOf(flags, base.compute, isFromImage), flags),
    rules: rulesOf(flags, base.rules),
    priority: flags.priority ?? base.priority,
    disks,
    interfaces: [...interfaces, ...interfacesOf(flags.network, interfaces)],
    volumeLocality: flags.locality ? localityOf(flags.locality) : base.volumeLocality,
    cloudInit: cloudInit && {
      ...cloudInit,
      loginUser: flags.loginUser ?? cloudInit.loginUser,
      installGuestAgent: flags.guestAgent ? cloudInit.installGuestAgent : false,
    },
  }
}

function withHardware(
  compute: ComputeDemand,
  { cpuModel, firmware, guestOs, tpm }: SpecValues,
): ComputeDemand {
  return {
    ...compute,
    guestOs: guestOs ? GUEST_SYSTEMS[guestOs] : compute.guestOs,
    tpm: tpm || compute.tpm,
    cpuModel: cpuModel ?? compute.cpuModel,
    firmware: firmware ? FIRMWARE[firmware] : compute.firmware,
  }
}

/** INVALID_ARGUMENT if the last of many, which is the longest, cannot be made: then none is. */
function checkNames(last: string, { disks }: VirtualMachineSpec): void {
  checkScopedName('VM', last)

  for (const { name, source } of disks) {
    if (source?.$case === 'newVolume' && source.value.name === '') {
      checkScopedName('volume', `${last}-${name}`)
    }
  }
}

/** What was made is shown; then what was refused makes the command fail. */
async function createMany(
  session: Session,
  requests: CreateVirtualMachineRequest[],
  waits: boolean,
): Promise<void> {
  const client = await session.client()
  const { batchCreateVirtualMachines } = VirtualMachineServiceService
  const response = await client.call(batchCreateVirtualMachines, { requests })
  const { results } = response

  // A refusal is reported at once, so that a timeout cannot hide it.
  if (waits && results.every(({ code }) => code === 0)) {
    for (const result of results) {
      result.virtualMachine &&= await waitForCreated(session, result.virtualMachine)
    }
  }

  const made = results.flatMap(({ virtualMachine }) => virtualMachine ?? [])
  const json = listJson('results', BatchCreateVirtualMachinesResponse.toJSON(response))
  await session.print(listView(vmKind, made, json))

  for (const { migrationWarning } of results) {
    if (migrationWarning) session.progress.note(`Warning: ${migrationWarning}`)
  }

  const loginWarning = results.find((result) => result.loginWarning)?.loginWarning
  if (loginWarning) session.progress.warn(loginWarning)

  const refused = results.flatMap((result, index) =>
    result.code === 0 ? [] : { result, name: requests[index]?.name ?? '' },
  )
  if (requests[0]?.dryRun === true) session.progress.note('Dry run: nothing was created.')
  if (refused.length > 0) throw refusal(refused, results.length)
}

/** Combines the rejected VMs into one error, with the code of the first. */
function refusal(
  refused: readonly { readonly name: string; readonly result: BatchCreateVirtualMachineResult }[],
  all: number,
): KeelsonError {
  const [first] = refused
  const code = codeOf(first?.result.code ?? 0)
  return new KeelsonError(code, `${refused.length} of ${all} VMs were not created`, {
    details: refused.map(({ name, result: { message, placementReport: report } }) =>
      report?.closestMiss
        ? `vm/${name}: ${message}; closest: ${report.closestMiss}`
        : `vm/${name}: ${message}`,
    ),
    ...(code === 'RESOURCE_EXHAUSTED' && { reason: 'not-placeable' as const }),
  })
}

function codeOf(number: number): Code {
  const known = Object.entries(CODES).find(([, code]) => code === number)
  return known ? (known[0] as Code) : 'UNKNOWN'
}
