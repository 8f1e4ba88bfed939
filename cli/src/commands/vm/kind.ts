/** Table columns and details of VMs and their disks. */
import {
  type AffinityRule,
  affinityTargetToJSON,
  type ComputeDemand,
  type Condition,
  cpuPolicyToJSON,
  DiskBus,
  diskBusToJSON,
  type EngineReport,
  evictionPolicyToJSON,
  type GroupRule,
  GuestOs,
  type HostReservation,
  InterfaceModel,
  numaPolicyToJSON,
  type PlacementRules,
  RuleRelation,
  runPolicyToJSON,
  type VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineDiskStatus,
  type VirtualMachineInterface,
  type VirtualMachineInterfaceStatus,
  virtualMachinePhaseToJSON,
} from '@keelson/shared/api'
import { formatBitRate } from '@keelson/shared/bit-rate'
import { describeStartOrder } from '@keelson/shared/model'
import {
  type Column,
  enumLabel,
  exactSize,
  type Field,
  size,
  timeAndAge,
  toneOf,
  yesNo,
} from '../../output/index.ts'
import {
  describeConditions,
  identityFields,
  type Kind,
  lifeFields,
  metaColumns,
} from '../../resource/index.ts'

/** A VM's phase as text. */
export function vmPhase({ status }: VirtualMachine): string {
  return enumLabel(virtualMachinePhaseToJSON(status?.phase ?? 0), 'VIRTUAL_MACHINE_PHASE_')
}

/** The condition of a VM that something keeps from running. */
export function holdOf({ status }: VirtualMachine): Condition | undefined {
  return status?.conditions.find(({ type }) => type === 'Held')
}

function runPolicy({ spec }: VirtualMachine): string {
  return enumLabel(runPolicyToJSON(spec?.runPolicy ?? 0), 'RUN_POLICY_')
}

/** The display format of VMs. */
export const vmKind: Kind<VirtualMachine> = {
  singular: 'vm',
  plural: 'VMs',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'PHASE', cell: vmPhase, tone: toneOf },
    { title: 'NODE', cell: ({ status }) => status?.node ?? '' },
    { title: 'CPUS', cell: ({ spec }) => String(spec?.compute?.vcpus ?? ''), right: true },
    { title: 'MEMORY', cell: ({ spec }) => size(spec?.compute?.memoryBytes), right: true },
    { title: 'DISKS', cell: ({ spec }) => String(spec?.disks.length ?? 0), right: true },
    {
      title: 'RUNS',
      cell: (vm) =>
        runPolicy(vm) + (vm.status?.rescue ? ',Rescue' : '') + (holdOf(vm) ? ',Held' : ''),
    },
    { title: 'ADDRESS', cell: mainAddress },
    { title: 'ENGINE', cell: ({ status }) => status?.engine?.name ?? '', wide: true },
    { title: 'MESSAGE', cell: ({ status }) => status?.engine?.message ?? '', wide: true },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    { title: 'FAILOVER NODE', cell: ({ status }) => status?.standbyNode ?? '', wide: true },
    ...metaColumns<VirtualMachine>(nowMs),
  ],
  describe(vm, to, nowMs) {
    const { meta, spec, status } = vm
    const phase = vmPhase(vm)
    to.fields([
      ...identityFields(meta),
      ['Display name', spec?.displayName ?? ''],
      ['Phase', phase, toneOf(phase)],
      ['Runs', runPolicy(vm)],
      ...holdFields(vm),
      ...rescueFields(vm),
      ['Firewall', status?.closedReason ? `closed: ${status.closedReason}` : '', 'warning'],
      ['Node', status?.node ?? ''],
      ['Migrating to', status?.targetNode ?? '', 'warning'],
      ...engineFields(status?.engine),
      ...failoverFields(vm),
      ['Failover node', status?.standbyNode ?? ''],
      ['Last node', status?.node ? '' : (status?.lastNode ?? '')],
      ...computeFields(spec?.compute),
      ['Machine type', status?.machineType ?? ''],
      ['On node drain', enumLabel(evictionOf(vm), 'EVICTION_POLICY_')],
      ['Priority', spec?.priority ? String(spec.priority) : ''],
      ['Start order', spec?.startOrder ? describeStartOrder(spec.startOrder) : ''],
      ['Started', timeAndAge(status?.startedAt, nowMs)],
      ...(spec?.smbiosUuid ? [['SMBIOS UUID', spec.smbiosUuid] as const] : []),
      ...(spec?.deletionProtection ? [['Protection', 'deletion is refused'] as const] : []),
      ...lifeFields(meta, nowMs),
    ])
    to.section('Description:', (inner) => {
      for (const line of spec?.description?.split(/\r?\n/) ?? []) {
        inner.line(line.replaceAll('\t', '  '))
      }
    })
    to.section('Rules:', (inner) => inner.fields(ruleFields(spec?.rules)))
    to.section('Reserved on its node:', (inner) => inner.fields(reservedFields(status?.reserved)))
    describeConditions(to, status?.conditions ?? [], nowMs)
    to.section('Disks:', (inner) =>
      inner.table(
        [...diskColumns(spec?.disks ?? []), ...sectorColumns(spec?.disks ?? [])],
        status?.disks ?? [],
      ),
    )
    to.section('Interfaces:', (inner) =>
      inner.table(interfaceColumns(spec?.interfaces ?? []), status?.interfaces ?? []),
    )
  },
}

function engineFields(engine: EngineReport | undefined): Field[] {
  if (!engine) return []

  const { message, name, node } = engine
  const phase = enumLabel(virtualMachinePhaseToJSON(engine.phase), 'VIRTUAL_MACHINE_PHASE_')
  return [
    ['Engine', `${name}, says ${phase}${node === '' ? '' : ` on ${node}`}`],
    ['Problem', message, 'warning'],
    ['Addresses', addressesOf(engine).join(', ')],
  ]
}

function addressesOf({ addresses }: EngineReport): string[] {
  return addresses.flatMap(({ ipAddresses }) => ipAddresses)
}

/** The first address of the guest, or else one it was given, and how many more it has. */
function mainAddress({ status }: VirtualMachine): string {
  const seen = status?.engine ? addressesOf(status.engine) : []
  const given = status?.interfaces.flatMap(({ ipAddresses }) => ipAddresses) ?? []
  const [first = '', ...more] = seen.length > 0 ? seen : given
  return more.length === 0 ? first : `${first} +${more.length}`
}

function evictionOf({ spec }: VirtualMachine): string {
  return evictionPolicyToJSON(spec?.evictionPolicy ?? 0)
}

function holdFields(vm: VirtualMachine): readonly Field[] {
  const hold = holdOf(vm)
  return hold ? [['Held', hold.message, 'warning']] : []
}

function rescueFields({ status }: VirtualMachine): readonly Field[] {
  return status?.rescue ? [['Rescue mode', `boots image ${status.rescue.image}`, 'warning']] : []
}

function failoverFields({ status }: VirtualMachine): readonly Field[] {
  if (!status?.failover) return []

  const { automatic, message } = status.failover
  return [['Failover', automatic ? `automatic, ${message}` : `no: ${message}`]]
}

function computeFields(compute: ComputeDemand | undefined): Field[] {
  if (!compute) return []

  const { cpuPolicy, hugepageSizeBytes, numaPolicy, vcpus } = compute
  const devices = compute.devices.map(
    ({ count, pciId, resource }) => `${count} × ${resource || pciId}`,
  )

  return [
    ['CPUs', `${vcpus} ${enumLabel(cpuPolicyToJSON(cpuPolicy), 'CPU_POLICY_').toLowerCase()}`],
    ['CPU model', compute.cpuModel === 'host-model' ? '' : compute.cpuModel],
    ['Guest OS', compute.guestOs === GuestOs.GUEST_OS_WINDOWS ? 'Windows' : ''],
    ['CPU features', compute.cpuFeatures.join(', ')],
    ['Memory', exactSize(compute.memoryBytes)],
    ['Hugepages', hugepageSizeBytes > 0n ? size(hugepageSizeBytes) : ''],
    ['NUMA', enumLabel(numaPolicyToJSON(numaPolicy), 'NUMA_POLICY_')],
    ['Devices', devices.join(', ')],
  ]
}

function ruleFields(rules: PlacementRules | undefined): Field[] {
  if (!rules) return []

  const tolerations = rules.tolerations.map(
    ({ effect, key, value }) =>
      `${key || '*'}${value === undefined ? '' : `=${value}`}${effect && `:${effect}`}`,
  )

  return [
    ['Node labels', rules.nodeSelector],
    ['Only on nodes', rules.nodes.join(', ')],
    ['Not on nodes', rules.excludedNodes.join(', ')],
    ['Tolerates', tolerations.join(', ')],
    ['Others', rules.affinities.map(affinityText).join('; ')],
    ['Groups', rules.groups.map(groupText).join('; ')],
    ['Pinned', rules.pinned ? 'yes' : ''],
  ]
}

function affinityText({ failureDomain, labelSelector, names, relation, target }: AffinityRule) {
  const kind = enumLabel(affinityTargetToJSON(target), 'AFFINITY_TARGET_')
  const who = [names.join(', '), labelSelector].filter((text) => text !== '').join(' with ')
  const how = relation === RuleRelation.RULE_RELATION_APART ? 'apart from' : 'together with'
  return `${how} ${kind} ${who} by ${failureDomain || 'host'}`
}

function groupText({ failureDomain, maxPerDomain, name, relation }: GroupRule): string {
  const apart = relation === RuleRelation.RULE_RELATION_APART
  const how = apart ? `at most ${maxPerDomain || 1} in one` : 'all in one'
  return `${name}: ${how} ${failureDomain || 'host'}`
}

function reservedFields(reserved: HostReservation | undefined): Field[] {
  if (!reserved) return []

  const { devices, hugepageBytes, hugepageSizeBytes, numaNodes } = reserved
  return [
    ['CPU', `${Number(reserved.cpuMillis) / 1000}`],
    [
      'Memory',
      `${size(reserved.memoryBytes)}, including ${size(reserved.overheadBytes)} of overhead`,
    ],
    ['Hugepages', hugepageBytes > 0n ? `${size(hugepageBytes)} of ${size(hugepageSizeBytes)}` : ''],
    ['Pinned CPUs', numaNodes.flatMap(({ cpuIds }) => cpuIds).join(', ')],
    ['NUMA nodes', numaNodes.map(({ numaNode }) => String(numaNode)).join(', ')],
    ['Devices', devices.map(({ pciAddress }) => pciAddress || 'to be chosen').join(', ')],
  ]
}

/** Shows the bus unless all disks use virtio. */
function diskColumns(
  wanted: readonly VirtualMachineDisk[],
): readonly Column<VirtualMachineDiskStatus>[] {
  if (wanted.every(({ bus }) => !bus || bus === DiskBus.DISK_BUS_VIRTIO)) return DISK_COLUMNS

  const buses = new Map(
    wanted.map(({ bus, name }) => [name, enumLabel(diskBusToJSON(bus), 'DISK_BUS_').toLowerCase()]),
  )

  return DISK_COLUMNS.toSpliced(2, 0, { title: 'BUS', cell: ({ name }) => buses.get(name) ?? '' })
}

/** Shows the sector size if a disk sets one. */
function sectorColumns(
  wanted: readonly VirtualMachineDisk[],
): readonly Column<VirtualMachineDiskStatus>[] {
  if (!wanted.some(({ sectorSizeBytes }) => sectorSizeBytes)) return []

  const sizes = new Map(wanted.map(({ name, sectorSizeBytes }) => [name, sectorSizeBytes]))
  return [{ title: 'SECTOR SIZE', cell: ({ name }) => String(sizes.get(name) ?? 512) }]
}

const DISK_COLUMNS: readonly Column<VirtualMachineDiskStatus>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'VOLUME', cell: ({ volume }) => volume },
  { title: 'LOCAL', cell: ({ local }) => yesNo(local) },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

const rateText = (rate = 0n): string => (rate > 0n ? formatBitRate(Number(rate)) : '')

const INTERFACE_OPTIONS: Readonly<Record<string, (one: VirtualMachineInterface) => string>> = {
  MODEL: ({ model }) => (model === InterfaceModel.INTERFACE_MODEL_E1000E ? 'e1000e' : ''),
  RESERVED: ({ reservedBitsPerSecond }) => rateText(reservedBitsPerSecond),
  LIMIT: ({ limitBitsPerSecond }) => rateText(limitBitsPerSecond),
}

/** Adds a column for each option that an interface has in the spec. */
function interfaceColumns(
  wanted: readonly VirtualMachineInterface[],
): readonly Column<VirtualMachineInterfaceStatus>[] {
  const used = Object.entries(INTERFACE_OPTIONS).filter(([, textOf]) => wanted.some(textOf))
  return INTERFACE_COLUMNS.concat(
    used.map(([title, textOf]) => {
      const texts = new Map(wanted.map((one) => [one.name, textOf(one)]))
      return { title, cell: ({ name }) => texts.get(name) ?? '' }
    }),
  )
}

const INTERFACE_COLUMNS: readonly Column<VirtualMachineInterfaceStatus>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'MAC', cell: ({ macAddress }) => macAddress },
  { title: 'ADDRESSES', cell: ({ ipAddresses }) => ipAddresses.join(',') },
  { title: 'SEEN', cell: ({ observedIpAddresses }) => observedIpAddresses.join(',') },
  { title: 'MESSAGE', cell: ({ message }) => message },
]
