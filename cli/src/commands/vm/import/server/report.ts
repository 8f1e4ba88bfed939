/** The result of importing VMs from a server, for people and for scripts. */
import {
  DiskBus,
  PlanImportsResponse,
  VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
} from '@keelson/shared/api'
import type { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import {
  type Column,
  type CsvRow,
  csv,
  type Description,
  describe,
  duration,
  type Field,
  renderTable,
  size,
  type View,
} from '../../../../output/index.ts'
import type { BootCheck } from '../boot-check.ts'
import { FIRMWARE } from '../spec.ts'
import type { Verification } from './copy.ts'
import type { Estimate } from './estimate.ts'
import { fitFields } from './fit-summary.ts'
import type { ListedVm } from './source.ts'

/** What has happened to one VM. */
export interface ImportReport {
  readonly name: string
  readonly source: ListedVm
  notKept: string[]
  boot?: BootCheck
  result:
    | 'not imported'
    | 'imported'
    | 'waiting for the cutover'
    | 'already imported'
    | 'would be imported'
    | 'would be resumed'
  sentBytes: number
  verifiedBy?: Verification
  /** In a dry run. */
  estimate?: Estimate
  /** In a dry run of all VMs: where it would run beside the others. */
  node?: string
  spec?: VirtualMachineSpec
  labels?: Readonly<Record<string, string>>
  virtualMachine?: VirtualMachine | undefined
  error?: KeelsonError
}

/** With `isList`, the JSON has the reports in `imports`. Otherwise it is the only report. */
export function reportView(
  reports: readonly ImportReport[],
  isList: boolean,
  fit?: PlanImportsResponse,
): View {
  const imports = reports.map((report) => ({
    name: report.name,
    source: report.source,
    result: report.result,
    sentBytes: String(report.sentBytes),
    verifiedBy: report.verifiedBy,
    estimate: report.estimate,
    node: report.node,
    notKept: report.notKept,
    cannotBoot: report.boot?.cannotBoot ?? [],
    bootRisks: report.boot?.bootRisks ?? [],
    problems: problemsOf(report),
    virtualMachine: report.virtualMachine && VirtualMachine.toJSON(report.virtualMachine),
  }))

  return {
    json: isList ? { imports, fit: fit && PlanImportsResponse.toJSON(fit) } : imports[0],
    names: reports.filter(({ error }) => !error).map(({ name }) => `vm/${name}`),
    human(style) {
      if (style.format === 'csv') return csv(reports.map(csvRow), true)

      const parts = reports.map((report) => describeReport(describe(style.paint), report))
      if (!fit) return parts.join('\n')

      const summary = describe(style.paint)
      summary.fields(fitFields(fit))
      return [...parts, renderTable(COLUMNS, reports, style), summary.text()].join('\n')
    },
  }
}

const timeOf = (ms: number | undefined): string => (ms === undefined ? '' : duration(ms))

const COLUMNS: readonly Column<ImportReport>[] = [
  { title: 'VM', cell: ({ name }) => name },
  { title: 'NODE', cell: ({ node = '' }) => node },
  { title: 'TRANSFER', cell: ({ estimate }) => size(estimate?.transferBytes), right: true },
  { title: 'DOWNTIME', cell: ({ estimate }) => timeOf(estimate?.downtimeMs), right: true },
  { title: 'IF-WARM', cell: ({ estimate }) => timeOf(estimate?.warmDowntimeMs), right: true },
  { title: 'BOOTS', cell: ({ boot }) => bootsOf(boot) },
  { title: 'RESULT', cell: ({ result }) => result },
]

function bootsOf(boot: BootCheck | undefined): string {
  if (!boot) return ''
  if (boot.cannotBoot.length > 0) return 'no'
  return boot.bootRisks.length > 0 ? 'check' : 'yes'
}

function csvRow(report: ImportReport): CsvRow {
  const { boot, estimate, name, node, notKept, result, source, spec } = report
  const seconds = (ms: number | undefined): number | undefined => ms && Math.ceil(ms / 1_000)
  return {
    vm: name,
    source_name: source.name,
    source_id: source.id,
    result,
    node,
    vcpus: spec?.compute?.vcpus,
    memory_bytes: spec?.compute && Number(spec.compute.memoryBytes),
    disk_bytes: estimate?.diskBytes,
    transfer_bytes: estimate?.transferBytes,
    downtime_seconds: seconds(estimate?.downtimeMs),
    warm_downtime_seconds: seconds(estimate?.warmDowntimeMs),
    addresses: spec?.interfaces.flatMap(({ ipAddresses }) => ipAddresses).join(' '),
    boots: bootsOf(boot),
    problems: problemsOf(report).join('\n'),
    boot_risks: boot?.bootRisks.join('\n'),
    not_kept: notKept.join('\n'),
  }
}

const VERIFICATIONS: Readonly<Record<Verification, string>> = {
  checksums: "the source's checksums",
  'unchanged source':
    "the source's unchanged version and power state; --read-twice compares the data",
}

function progressFields({ estimate, result, verifiedBy }: ImportReport): Field[] {
  if (verifiedBy) return [['Verified by', VERIFICATIONS[verifiedBy]]]

  if (result === 'waiting for the cutover') {
    return [['Next', 'shut the source VM down, and repeat the command without --warm']]
  }

  if (!estimate) return []

  const { bytesPerSecond, downtimeMs, transferBytes, warmDowntimeMs } = estimate
  const copy = `${formatSize(transferBytes)} at ${formatSize(Math.round(bytesPerSecond))}/s`
  const ifWarm = warmDowntimeMs === undefined ? '' : `, or ${duration(warmDowntimeMs)} after --warm`
  return [['Downtime', `about ${duration(downtimeMs)} for ${copy}${ifWarm}`]]
}

function problemsOf({ error }: ImportReport): string[] {
  return error ? [error.message, ...error.details] : []
}

function describeReport(text: Description, report: ImportReport): string {
  const { boot, name, notKept, result, sentBytes, source, spec } = report
  text.fields([
    ['VM', name],
    ['Source', `${source.name} (${source.id})`],
    ['Result', sentBytes > 0 ? `${result}, ${formatSize(sentBytes)} of data sent` : result],
    ...progressFields(report),
    ...(spec ? hardwareFields(spec) : []),
  ])

  for (const [title, lines] of Object.entries({
    'Not kept': notKept,
    'May not boot': boot?.bootRisks ?? [],
    'Cannot boot': boot?.cannotBoot ?? [],
    Problems: problemsOf(report).filter((line) => !boot?.cannotBoot.includes(line)),
  })) {
    if (lines.length > 0) {
      text.section(title, (section) => {
        for (const line of lines) section.line(line)
      })
    }
  }

  return text.text()
}

function hardwareFields({ compute, disks, interfaces, smbiosUuid }: VirtualMachineSpec): Field[] {
  const { firmware, memoryBytes, tpm, vcpus } = compute!
  const [kind] = Object.entries(FIRMWARE).find(([, value]) => value === firmware)!
  return [
    ['vCPUs', String(vcpus)],
    ['Memory', formatSize(Number(memoryBytes))],
    ['Firmware', tpm ? `${kind}, TPM` : kind],
    ['SMBIOS UUID', smbiosUuid ?? 'new'],
    ...disks.map(diskField),
    ...interfaces.map(
      ({ ipAddresses, macAddress, name, network }): Field => [
        `Interface ${name}`,
        [network, macAddress, ...ipAddresses].filter(Boolean).join(', '),
      ],
    ),
  ]
}

function diskField({ bus, name, readOnly, sectorSizeBytes, source }: VirtualMachineDisk): Field {
  const sizeBytes = source?.$case === 'newVolume' ? Number(source.value.spec?.sizeBytes) : 0
  const [busName] = Object.entries(DiskBus).find(([, value]) => value === bus)!
  const traits = [formatSize(sizeBytes), busName.replace('DISK_BUS_', '').toLowerCase()]
  if (sectorSizeBytes) traits.push(`${sectorSizeBytes}-byte sectors`)
  return [`Disk ${name}`, (readOnly ? [...traits, 'read-only'] : traits).join(', ')]
}
