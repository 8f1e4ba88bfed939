/** The form that creates a VM with its disks, interfaces and floating IP. */
import { qualifiedName } from '@keelson/shared/model'
import { callApi, createVirtualMachine, getImage, getRouter } from '@keelson/shared/web'
import {
  applyCommand,
  type Field,
  linesOf,
  nameField,
  networkOptions,
  rowsOf,
  TENANT_FIELD,
  useImageOptions,
  useVolumeOptions,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import {
  changeFloatingIp,
  type FloatingIpChange,
  floatingIpCommand,
  useGatewayOptions,
} from './floating-ip.ts'
import { parseLabels, withMembership } from './label-changes.ts'
import { LABELS_FIELD } from './labels.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import { GROUPS_FIELD } from './security-group.ts'
import { computeFields, computeOf, STORAGE_FIELDS, volumeSpecOf } from './vm-fields.ts'

const MIB = 2 ** 20

function checkPublicKeys(text: string): void {
  // Checked here, so that the dry run never sends a private key.
  if (text.includes('PRIVATE KEY'))
    throw new Error('This is a private key. Paste the .pub file instead')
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
  ...computeFields('2', '4GiB'),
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
    useOptions: useImageOptions,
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
    required: true,
    initial: '20GiB',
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
    errorPattern: /^spec\.interfaces|^network /,
  },
  GROUPS_FIELD,
  {
    name: 'router',
    label: 'Floating IP',
    kind: 'choice',
    placeholder: 'None',
    useOptions: useGatewayOptions,
    hint: 'From a router with an external network.',
    errorPattern: /^router /,
  },
  {
    heading: 'cloud-init',
    name: 'keys',
    label: 'SSH public keys',
    kind: 'lines',
    placeholder: 'ssh-ed25519 AAAA…',
    validate: checkPublicKeys,
    errorPattern: /ssh.?key/i,
  },
  {
    name: 'userData',
    label: 'User data',
    kind: 'data',
    placeholder: '#cloud-config',
    errorPattern: /user.?data/i,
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

async function requestOf(values: Values) {
  const { emulated, firmware, keys, name = '', os, tenant = '', tpm, userData } = values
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
    ...((values.source === 'image' || keys || userData) && {
      cloudInit: { sshKeys: linesOf(keys), userData },
    }),
  }
  return {
    name,
    tenant,
    labels: withMembership(parseLabels(values.labels), linesOf(values.groups)),
    spec,
  }
}

const floatingIpOf = ({ name = '', router = '', tenant }: Values): FloatingIpChange => ({
  router,
  add: { virtualMachine: qualifiedName(tenant, name), address: '' },
})

/** The router's own dry run needs the VM to exist. */
async function checkRouter({ networks, router: name = '' }: Values): Promise<void> {
  const routed = (await callApi(getRouter, { name })).router?.spec.networks ?? []
  if (!linesOf(networks).some((network) => routed.includes(network)))
    throw new Error(`router ${name} needs the VM on one of its networks: ${routed.join(', ')}`)
}

/** Creates a VM. */
export const CREATE_VM: Action<Managed> = {
  title: 'New VM',
  done: 'created',
  method: 'CreateVirtualMachine',
  isWide: true,
  note: RemainingQuota,
  makes: ({ name = '', tenant }) => `vm/${qualifiedName(tenant, name)}`,
  fieldsOf: () => FIELDS,
  async commandOf(_, values) {
    const { spec, ...meta } = await requestOf(values)
    const create = applyCommand('VirtualMachine', meta, spec)
    return values.router ? `${create}\n${await floatingIpCommand(floatingIpOf(values))}` : create
  },
  async run(_, values, dryRun) {
    const { name, router } = values
    if (router) await checkRouter(values)
    const { placementReport, migrationWarning } = await callApi(createVirtualMachine, {
      ...(await requestOf(values)),
      dryRun,
    })
    const placement = placementReport?.summary ?? `${values.cpus} vCPU, ${values.memory}`
    const summary = [`${name}: ${placement}`, migrationWarning].filter(Boolean).join('; ')
    if (!router || dryRun) return summary
    try {
      return `${summary}; ${await changeFloatingIp(floatingIpOf(values), false)}`
    } catch (cause) {
      throw new Error(
        `VM ${name} was created, but without a floating IP: ${(cause as Error).message}`,
        { cause },
      )
    }
  },
}
