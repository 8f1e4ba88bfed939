/** Formats the health and BMC sections of a hardware report. */
import {
  type BmcFacts,
  type BmcReading,
  type BmcSensor,
  type HardwareReadings,
  type HealthFacts,
  HealthVerdict,
  healthVerdictToJSON,
  type PartHealth,
} from '@keelson/shared/api'
import { isMemoryController } from '@keelson/shared/model'
import {
  type Column,
  type Description,
  type Tone,
  upperCaseEnumLabel,
} from '../../../output/index.ts'

interface JudgedPart extends PartHealth {
  readonly kind: string
}

/** How many parts are well, then those that are not; all of them when wide. */
export function describeVerdicts(
  health: HealthFacts,
  to: Description,
  { wide }: { readonly wide: boolean },
): void {
  const of = (kind: string, parts: readonly PartHealth[]) =>
    parts.map((part): JudgedPart => ({ ...part, kind }))

  const parts = [
    ...of('disk', health.disks),
    ...health.memoryModules.map((part) => ({
      ...part,
      kind: isMemoryController(part.id) ? 'memory controller' : 'memory module',
    })),
    ...of('link', health.links),
    ...of('PCI device', health.pciDevices),
    ...of('controller', health.bmc ? [health.bmc] : []),
  ]

  const well = parts.filter(({ verdict }) => verdict === HealthVerdict.HEALTH_VERDICT_OK)
  to.line(`${well.length} of ${parts.length} components are healthy`)
  to.table(columns, wide ? parts : parts.filter((part) => !well.includes(part)))
}

const columns: readonly Column<JudgedPart>[] = [
  { title: 'PART', cell: ({ kind }) => kind },
  { title: 'ID', cell: ({ id }) => id },
  { title: 'VERDICT', cell: ({ verdict }) => formatHealthVerdict(verdict), tone: verdictTone },
  { title: 'WHY', cell: ({ reasons }) => reasons.map(({ message }) => message).join('; ') },
]

/** The verdict as a word in capitals. */
export function formatHealthVerdict(verdict: HealthVerdict): string {
  return upperCaseEnumLabel(healthVerdictToJSON(verdict), 'HEALTH_VERDICT_')
}

/** The colour of a verdict's word. */
export function verdictTone(text: string): Tone {
  return TONES[text] ?? 'plain'
}

const TONES: Readonly<Record<string, Tone>> = {
  OK: 'good',
  WARN: 'warning',
  FAILING: 'bad',
  FAILED: 'bad',
}

/** What it is and where it is reached, then what it measures. */
export function describeBmc(
  bmc: BmcFacts,
  metrics: HardwareReadings | undefined,
  to: Description,
): void {
  if (!bmc.present) return to.line('no BMC is accessible from the kernel')

  const source = bmc.addressSource ? ` (${bmc.addressSource})` : ''
  to.fields([
    ['Controller', [bmc.vendor, bmc.product].filter(Boolean).join(' ')],
    ['Firmware', bmc.firmware ?? ''],
    ['Address', bmc.address ? `${bmc.address}${source}` : ''],
    ['MAC', bmc.mac ?? ''],
    ['VLAN', bmc.vlanId ? String(bmc.vlanId) : ''],
    ['IPMI', bmc.ipmiVersion ?? ''],
    ['Event log', eventLogOf(metrics?.bmc)],
  ])
  to.table(sensorColumns, metrics?.bmc?.sensors ?? [])
}

function eventLogOf(reading: BmcReading | undefined): string {
  const used = reading?.eventLogUsedPercent
  return used === undefined ? '' : `${used}% full`
}

const sensorColumns: readonly Column<BmcSensor>[] = [
  { title: 'SENSOR', cell: ({ name }) => name },
  { title: 'VALUE', cell: ({ value }) => String(value), right: true },
  { title: 'UNIT', cell: ({ unit }) => unit },
  { title: 'PART', cell: ({ part }) => part ?? '', wide: true },
]
