/** The result of importing VMs from a server, for people and for scripts. */
import {
  DiskBus,
  VirtualMachine,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
} from '@keelson/shared/api'
import type { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { type Description, describe, type Field, type View } from '../../../../output/index.ts'
import type { BootCheck } from '../boot-check.ts'
import { FIRMWARE } from '../spec.ts'
import type { ListedVm } from './source.ts'

/** What has happened to one VM. */
export interface ImportReport {
  readonly name: string
  readonly source: ListedVm
  readonly notKept: string[]
  boot?: BootCheck
  result:
    | 'not imported'
    | 'imported'
    | 'already imported'
    | 'would be imported'
    | 'would be resumed'
  sentBytes: number
  spec?: VirtualMachineSpec
  virtualMachine?: VirtualMachine | undefined
  error?: KeelsonError
}

/** With `isList`, the JSON has the reports in `imports`. Otherwise it is the only report. */
export function reportView(reports: readonly ImportReport[], isList: boolean): View {
  const imports = reports.map((report) => ({
    name: report.name,
    source: report.source,
    result: report.result,
    sentBytes: String(report.sentBytes),
    notKept: report.notKept,
    cannotBoot: report.boot?.cannotBoot ?? [],
    bootRisks: report.boot?.bootRisks ?? [],
    problems: problemsOf(report),
    virtualMachine: report.virtualMachine && VirtualMachine.toJSON(report.virtualMachine),
  }))

  return {
    json: isList ? { imports } : imports[0],
    names: reports.filter(({ error }) => !error).map(({ name }) => `vm/${name}`),
    human: ({ paint }) =>
      reports.map((report) => describeReport(describe(paint), report)).join('\n'),
  }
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
