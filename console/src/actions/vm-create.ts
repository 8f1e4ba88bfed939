/** The form that creates a VM with its disks, interfaces and floating IP. */
import { qualifiedName } from '@keelson/shared/model'
import {
  type CreateVirtualMachineResponse,
  callApi,
  createVirtualMachine,
  getImage,
  getVmDefaults,
} from '@keelson/shared/web'
import {
  type Field,
  linesOf,
  nameField,
  networkOptions,
  rowsOf,
  sizeValue,
  TENANT_FIELD,
  useVolumeOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed, RunContext } from './action.ts'
import { importCatalogImage, useBootImageOptions } from './catalog-image.ts'
import { useGatewayOptions } from './floating-ip.ts'
import { parseLabels, withMembership } from './label-changes.ts'
import { LABELS_FIELD } from './labels.ts'
import { GROUPS_FIELD } from './security-group.ts'
import { PUBLIC_KEYS_FIELD, useSavedKeyOptions } from './ssh-key.ts'
import { DefaultsAndQuota } from './vm-defaults.tsx'
import { computeFields, computeOf, STORAGE_FIELDS, volumeSpecOf } from './vm-fields.ts'
import { assignFloatingIp, checkFloatingIp } from './vm-floating-ip.ts'

const MIB = 2 ** 20
/** For an empty boot disk, on a cluster whose default is the image's size. */
const BLANK_DISK_BYTES = 20 * 2 ** 30

/** A field that the coordinator fills in if it stays empty. */
function defaulted(field: Field): Field {
  return { ...field, required: false, initial: '', placeholder: 'Default' }
}

const DISK_COLUMNS: readonly Field[] = [
  {
    name: 'volume',
    label: 'Volume',
    kind: 'choice',
    placeholder: 'New volume',
    useOptions: useVolumeOptions,
  },
  {
    name: 'size',
    label: 'Disk size',
    kind: 'size',
    required: true,
    initial: '10GiB',
    when: ({ volume }) => !volume,
  },
]

const FIELDS: readonly Field[] = [
  nameField('VM'),
  TENANT_FIELD,
  ...computeFields('', '').map((field) => (field.required ? defaulted(field) : field)),
  {
    heading: 'Storage',
    name: 'source',
    label: 'Boot from',
    kind: 'choice',
    initial: 'image',
    options: [
      { value: 'image', label: 'Disk image' },
      { value: 'iso', label: 'Installer ISO' },
      { value: 'volume', label: 'Existing volume' },
      { value: 'blank', label: 'Empty disk' },
    ],
  },
  {
    name: 'image',
    label: 'Image',
    kind: 'choice',
    required: true,
    useOptions: useBootImageOptions,
    when: ({ source }) => source === 'image' || source === 'iso',
    errorPattern: /^image /,
  },
  {
    name: 'volume',
    label: 'Boot volume',
    kind: 'choice',
    required: true,
    useOptions: useVolumeOptions,
    when: ({ source }) => source === 'volume',
  },

  {
    name: 'size',
    label: 'Boot disk size',
    kind: 'size',
    placeholder: 'Default',
    when: ({ source }) => source !== 'volume',
    errorPattern: /disks\[0\].*size|quota.*storage|storage.*quota/,
  },
  ...STORAGE_FIELDS,
  {
    name: 'disks',
    label: 'Data disks',
    kind: 'rows',
    rowNoun: 'disk',
    columns: DISK_COLUMNS,
    errorPattern: /^spec\.disks/,
  },
  {
    heading: 'Network',
    name: 'networks',
    label: 'Networks',
    kind: 'multi',
    useOptions: networkOptions(),
    hint: 'Without a choice, the VM gets the default network.',
    errorPattern: /^spec\.interfaces|^network /,
  },
  GROUPS_FIELD,
  {
    name: 'router',
    label: 'Floating IP',
    kind: 'choice',
    placeholder: 'None',
    useOptions: useGatewayOptions,
    hint: "Reserved under the VM's name.",
    errorPattern: /^(router|floating IP) /,
  },
  {
    heading: 'cloud-init',
    name: 'savedKeys',
    label: 'Saved keys',
    kind: 'multi',
    useOptions: useSavedKeyOptions,
    isOwned: true,
    hint: 'The VM gets all of them, unless you choose or paste keys.',
  },
  PUBLIC_KEYS_FIELD,
  {
    name: 'userData',
    label: 'User data',
    kind: 'data',
    placeholder: '#cloud-config',
    errorPattern: /user.?data/i,
  },
  {
    name: 'noGuestAgent',
    label: 'Do not install the guest agent',
    kind: 'flag',
    when: ({ source }) => source === 'image',
  },
  {
    group: 'Advanced',
    name: 'firmware',
    label: 'Firmware',
    kind: 'choice',
    placeholder: 'BIOS',
    options: [
      { value: 'Uefi', label: 'UEFI' },
      { value: 'UefiSecureBoot', label: 'UEFI with Secure Boot' },
    ],
  },
  {
    group: 'Advanced',
    name: 'os',
    label: 'Guest OS',
    kind: 'choice',
    placeholder: 'Linux or other',
    options: ['Windows'],
  },
  { group: 'Advanced', ...LABELS_FIELD },
  { group: 'Advanced', name: 'offline', label: 'No default network', kind: 'flag' },
  { group: 'Advanced', name: 'tpm', label: 'TPM', kind: 'flag' },
  {
    group: 'Advanced',
    name: 'emulated',
    label: 'SATA and e1000e',
    kind: 'flag',
    hint: 'For guests without virtio drivers.',
  },
  { group: 'Advanced', name: 'start', label: 'Start the VM', kind: 'flag', initial: 'yes' },
]

async function disksOf(values: Values): Promise<readonly object[]> {
  const { emulated, image = '', source } = values
  const disk = (name: string, { size, volume }: Values, content?: object): object => ({
    name,
    ...(volume
      ? { volume }
      : { newVolume: { spec: { ...volumeSpecOf(values, size), ...content } } }),
    ...(emulated && { bus: 'Sata' }),
  })

  const disks = [disk('root', values, source === 'image' ? { image } : {})]
  if (source === 'iso') {
    // Second in the boot order: the installer runs only while the boot disk is empty.
    const sizeBytes = (await callApi(getImage, { name: image })).image?.status.sizeBytes ?? 0
    const size = String(Math.max(sizeBytes, MIB))
    disks.push({ ...disk('cdrom', { size }, { image }), bus: 'Sata', readOnly: true })
  }

  return [...disks, ...rowsOf(values.disks).map((row, index) => disk(`disk${index + 1}`, row))]
}

/** The coordinator sizes only VMs from an image, and the router check needs the network. */
async function withDefaults(values: Values): Promise<Values> {
  const { cpus, memory, networks, offline, size, source, tenant = '' } = values
  const defaults = (await callApi(getVmDefaults, { tenant })).defaults!
  return {
    ...values,
    cpus: cpus || String(defaults.vcpus),
    memory: memory || sizeValue(defaults.memoryBytes),
    size: size || (source === 'image' ? '' : String(defaults.diskBytes || BLANK_DISK_BYTES)),
    networks: networks || (offline ? '' : defaults.network),
  }
}

const needsImport = ({ catalog, image }: Values): boolean => Boolean(catalog) && catalog === image

async function requestOf(values: Values) {
  const sshKeys = [...linesOf(values.savedKeys), ...linesOf(values.keys)]
  const { emulated, firmware, name = '', os, tenant = '', tpm, userData } = values
  const spec = {
    runPolicy: values.start ? 'Always' : 'Halted',
    compute: {
      ...computeOf(values),
      ...(firmware && { firmware }),
      ...(os && { guestOs: os }),
      ...(tpm && { tpm: true }),
    },
    disks: await disksOf(values),
    interfaces: linesOf(values.networks).map((network, index) => ({
      name: `eth${index}`,
      network,
      ...(emulated && { model: 'E1000e' }),
    })),
    ...((values.source === 'image' || sshKeys.length > 0 || userData) && {
      cloudInit: {
        ...(sshKeys.length > 0 && { sshKeys }),
        userData,
        ...(values.noGuestAgent && { installGuestAgent: false }),
      },
    }),
  }

  return {
    name,
    tenant,
    labels: withMembership(parseLabels(values.labels), linesOf(values.groups)),
    spec,
    noDefaultNetwork: true,
  }
}

export const CREATE_VM: Action<Managed> = {
  title: 'New VM',
  done: 'created',
  method: 'CreateVirtualMachine',
  isWide: true,
  note: DefaultsAndQuota,
  makes: ({ name = '', tenant }) => `vm/${qualifiedName(tenant, name)}`,
  fieldsOf: () => FIELDS,
  async run(_, given, context) {
    const values = await withDefaults(given)
    const { catalog = '', name, router } = values
    if (router) await checkFloatingIp(values)

    if (needsImport(values)) {
      // A refusal after the download would leave the image behind. An empty disk stands in for it.
      const size = values.size || String(MIB)
      const blank = await requestOf({ ...values, source: 'blank', size })
      await callApi(createVirtualMachine, { ...blank, dryRun: true })
      await importCatalogImage(catalog, context)
    }

    const send: RunContext['sendUnchecked'] = needsImport(values)
      ? context.sendUnchecked
      : context.send

    const response = await send(createVirtualMachine, await requestOf(values))
    const summary = response
      ? describe(values, response)
      : `${name}: is placed after ${catalog} has been downloaded`
    if (!router) return summary

    try {
      const address = await assignFloatingIp(values, context)
      return address ? `${summary}; ${address} reaches ${name}` : summary
    } catch (cause) {
      throw new Error(
        `VM ${name} was created, but without a floating IP: ${(cause as Error).message}`,
        { cause },
      )
    }
  },
}

function describe({ cpus, memory, name }: Values, response: CreateVirtualMachineResponse): string {
  const { loginWarning, migrationWarning, placementReport } = response
  const placement = placementReport?.summary ?? `${cpus} vCPU, ${memory}`
  return [`${name}: ${placement}`, migrationWarning, loginWarning].filter(Boolean).join('; ')
}
