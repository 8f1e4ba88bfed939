/**
 * Thresholds and rules that rate each hardware component as healthy, suspect or failing, from its
 * metrics and recent changes. Messages contain no changing numbers, because verdicts are stored
 * with the inventory. Pure.
 */
import type {
  DiskReading,
  HealthReason,
  HealthVerdict,
  MemoryModuleReading,
  NetworkLink,
  PartHealth,
  PciDevice,
} from '../model/index.ts'

/** The limits of all rules. */
export const HEALTH_LIMITS = {
  /** Used part of a disk's rated endurance, in percent. */
  wearWarnPercent: 80,
  wearFailingPercent: 95,
  /** Spare blocks that are left, where the disk names no limit of its own. */
  spareFailingPercent: 10,
  /** New within a day. */
  mediaErrorsPerDay: 1,
  reallocatedSectorsPerDay: 1,
  crcErrorsPerDay: 1,
  pendingSectors: 1,
  /** Within the last hour, so that a disk at the limit does not change its verdict often. */
  diskWarnCelsius: 65,
  /** Errors of one memory module. */
  correctedErrorsPerDay: 10,
  uncorrectedErrors: 1,
  /** Times a link went away within an hour. */
  linkLossesPerHour: 5,
  /** Use of the management controller's event log, in percent. */
  eventLogPercent: 80,
} as const

const L = HEALTH_LIMITS

/** One rule: what it says when it holds. */
interface Rule<Evidence> {
  readonly code: string
  readonly verdict: Exclude<HealthVerdict, 'OK'>
  readonly message: string | ((evidence: Evidence) => string)
  readonly holds: (evidence: Evidence) => boolean
}

/** What is known of a disk. */
export interface DiskEvidence {
  /** The kernel's state of every path to it. */
  readonly states: readonly string[]
  /** Why the disk reports no health data; absent if it does. */
  readonly silence?: string
  readonly reading?: Omit<DiskReading, 'uid' | 'collectedAt'>
  /** Whether its own assessment says that it will fail. */
  readonly predictsFailure?: boolean
  /** What it warns of that does not predict its failure. */
  readonly warnings?: readonly string[]
  /** The disk's own limit of spare blocks, in percent. */
  readonly spareLimitPercent?: number
  /** Growth within a day. */
  readonly grown: {
    readonly mediaErrors: number
    readonly reallocatedSectors: number
    readonly crcErrors: number
  }
  /** Whether it reached a limit of its temperature within the last hour. */
  readonly wasHot: boolean
}

const DEAD_STATES = new Set(['offline', 'transport-offline', 'dead'])

const DISK_RULES: readonly Rule<DiskEvidence>[] = [
  {
    code: 'disk-offline',
    verdict: 'FAILED',
    message: 'the kernel has taken it offline',
    holds: ({ states }) => states.length > 0 && states.every((state) => DEAD_STATES.has(state)),
  },
  {
    code: 'disk-predicts-failure',
    verdict: 'FAILING',
    message: 'it predicts its own failure',
    holds: ({ predictsFailure }) => predictsFailure === true,
  },
  {
    code: 'disk-media-errors-grow',
    verdict: 'FAILING',
    message: 'it had media errors within a day',
    holds: ({ grown }) => grown.mediaErrors >= L.mediaErrorsPerDay,
  },
  {
    code: 'disk-worn-out',
    verdict: 'FAILING',
    message: `${L.wearFailingPercent} % or more of its endurance is used`,
    holds: ({ reading }) => (reading?.wearUsedPercent ?? 0) >= L.wearFailingPercent,
  },
  {
    code: 'disk-spare-low',
    verdict: 'FAILING',
    message: 'its spare blocks are below the threshold',
    holds: ({ reading, spareLimitPercent = L.spareFailingPercent }) =>
      (reading?.sparePercent ?? 100) < spareLimitPercent,
  },
  {
    code: 'disk-wear-high',
    verdict: 'WARN',
    message: `${L.wearWarnPercent} % or more of its endurance is used`,
    holds: ({ reading: { wearUsedPercent = 0 } = {} }) =>
      wearUsedPercent >= L.wearWarnPercent && wearUsedPercent < L.wearFailingPercent,
  },
  {
    code: 'disk-pending-sectors',
    verdict: 'WARN',
    message: 'it has sectors that cannot be read',
    holds: ({ reading }) => (reading?.pendingSectors ?? 0) >= L.pendingSectors,
  },
  {
    code: 'disk-reallocations-grow',
    verdict: 'WARN',
    message: 'it reallocated sectors within a day',
    holds: ({ grown }) => grown.reallocatedSectors >= L.reallocatedSectorsPerDay,
  },
  {
    code: 'disk-crc-errors-grow',
    verdict: 'WARN',
    message: 'it had CRC errors within a day: check its cable and backplane',
    holds: ({ grown }) => grown.crcErrors >= L.crcErrorsPerDay,
  },
  {
    code: 'disk-hot',
    verdict: 'WARN',
    message: `its temperature reached ${L.diskWarnCelsius} °C, or a limit of its own, within the last hour`,
    holds: ({ wasHot }) => wasHot,
  },
  {
    code: 'disk-warns',
    verdict: 'WARN',
    message: ({ warnings = [] }) => `it warns: ${warnings.join(', ')}`,
    holds: ({ warnings = [] }) => warnings.length > 0,
  },
  {
    code: 'disk-silent',
    verdict: 'UNKNOWN',
    message: ({ silence }) => silence ?? '',
    holds: ({ silence }) => silence !== undefined,
  },
]

/** What is known of a memory module. */
export interface MemoryEvidence extends MemoryModuleReading {
  readonly correctedWithinDay: number
}

const MEMORY_RULES: readonly Rule<MemoryEvidence>[] = [
  {
    code: 'memory-uncorrected-errors',
    verdict: 'FAILING',
    message: 'it had uncorrectable errors since the node started',
    holds: ({ uncorrectableErrors }) => uncorrectableErrors >= L.uncorrectedErrors,
  },
  {
    code: 'memory-corrected-errors',
    verdict: 'WARN',
    message: `it had ${L.correctedErrorsPerDay} or more corrected errors within a day`,
    holds: ({ correctedWithinDay }) => correctedWithinDay >= L.correctedErrorsPerDay,
  },
]

/** What is known of a physical link. */
export interface LinkEvidence {
  readonly link: NetworkLink
  /** The other links of its bond. */
  readonly siblings: readonly NetworkLink[]
  readonly lossesWithinHour: number
}

const LINK_RULES: readonly Rule<LinkEvidence>[] = [
  {
    code: 'link-flaps',
    verdict: 'WARN',
    message: `it lost carrier ${L.linkLossesPerHour} times or more within an hour`,
    holds: ({ lossesWithinHour }) => lossesWithinHour >= L.linkLossesPerHour,
  },
  {
    code: 'link-lost-in-bond',
    verdict: 'WARN',
    message: 'it has no carrier: its bond is not redundant',
    holds: ({ link, siblings }) => link.carrier === false && siblings.some((one) => one.carrier),
  },
  {
    code: 'link-slow-in-bond',
    verdict: 'WARN',
    message: 'it is slower than the other members of its bond',
    holds: ({ link: { speedMbps }, siblings }) =>
      speedMbps !== undefined && siblings.some((one) => (one.speedMbps ?? 0) > speedMbps),
  },
  {
    code: 'link-half-duplex',
    verdict: 'WARN',
    message: 'it runs in half duplex',
    holds: ({ link }) => link.duplex === 'HALF',
  },
]

/** What is known of the link of a PCI device: itself, and what the port it is plugged into can. */
export interface PciEvidence {
  readonly device: PciDevice
  readonly port: Pick<PciDevice, 'maxLinkGts' | 'maxLinkWidth'>
}

const PCI_RULES: readonly Rule<PciEvidence>[] = [
  {
    code: 'pci-link-narrow',
    verdict: 'WARN',
    message: 'it uses fewer PCIe lanes than it and its slot support',
    holds: ({ device, port }) => isLess(device.linkWidth, device.maxLinkWidth, port.maxLinkWidth),
  },
  {
    code: 'pci-link-slow',
    verdict: 'WARN',
    message: 'its PCIe link is slower than it and its slot support',
    holds: ({ device, port }) => isLess(device.linkGts, device.maxLinkGts, port.maxLinkGts),
  },
]

/** Whether a value is below what both ends can. */
function isLess(
  now: number | undefined,
  own: number | undefined,
  other: number | undefined,
): boolean {
  return now !== undefined && own !== undefined && now < Math.min(own, other ?? own)
}

/** The health data from the BMC. */
export interface BmcEvidence {
  /** Names of sensors beyond their critical limits, and of power supplies that report a fault. */
  readonly critical: readonly string[]
  readonly eventLogUsedPercent?: number
}

const BMC_RULES: readonly Rule<BmcEvidence>[] = [
  {
    code: 'sensor-critical',
    verdict: 'WARN',
    message: ({ critical }) => `critical: ${critical.join(', ')}`,
    holds: ({ critical }) => critical.length > 0,
  },
  {
    code: 'event-log-full',
    verdict: 'WARN',
    message: `${L.eventLogPercent} % or more of its event log is used; a full log loses events`,
    holds: ({ eventLogUsedPercent = 0 }) => eventLogUsedPercent >= L.eventLogPercent,
  },
]

const RANK: Readonly<Record<HealthVerdict, number>> = {
  FAILED: 0,
  FAILING: 1,
  WARN: 2,
  UNKNOWN: 3,
  OK: 4,
}

function judge<E>(rules: readonly Rule<E>[]): (id: string, evidence: E) => PartHealth {
  return (id, evidence) => {
    const held = rules
      .filter(({ holds }) => holds(evidence))
      .sort((a, b) => RANK[a.verdict] - RANK[b.verdict])

    const reasons = held.map(
      ({ code, message }): HealthReason => ({
        code,
        message: typeof message === 'string' ? message : message(evidence),
      }),
    )

    return { id, verdict: held[0]?.verdict ?? 'OK', reasons }
  }
}

/** The verdict on a disk. */
export const assessDisk = judge(DISK_RULES)
/** The verdict on a memory module. */
export const assessMemoryModule = judge(MEMORY_RULES)
/** The verdict on a physical link. */
export const assessLink = judge(LINK_RULES)
/** The verdict on a PCI device. */
export const assessPciDevice = judge(PCI_RULES)
/** The verdict on what the management controller watches. */
export const assessBmc = judge(BMC_RULES)
