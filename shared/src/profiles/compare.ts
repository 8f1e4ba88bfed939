/** Lists where a node's reported hardware deviates from what its hardware profile expects. */
import {
  type FactExpectation,
  type FactExpectations,
  formatValueCounts,
  type HardwareProfileSpec,
  type HardwareSection,
  type Severity,
} from '../model/index.ts'
import {
  describeExpectation,
  describeValue,
  meetsExpectation,
  normalizeExpectation,
} from './expectation.ts'
import {
  type Device,
  type Fact,
  findFact,
  ROLE_FACTS,
  reportedDevices,
  valueAtPath,
} from './facts.ts'

/** One fact that is not as expected. */
export interface Deviation {
  /** Path of the fact, such as "memory.installedBytes" or "disks.data.count". */
  readonly fact: string
  readonly expected: string
  /** The actual value; "not known" if the node could not report it. */
  readonly actual: string
  /** An unknown value is at most `warn`: it is no evidence against the node. */
  readonly severity: Severity
}

/** Placeholder for a value that the node could not report. */
export const NOT_KNOWN = 'not known'

/** Where modules cannot be read, memory is what the kernel was given: up to this much less. */
const KERNEL_LACK_PERCENT = 4

const RANK: Readonly<Record<Severity, number>> = { block: 0, warn: 1, info: 2 }

/**
 * Returns the unmet expectations, the most severe first. `spec` assigns devices to roles, and must
 * have passed `checkRoles`.
 */
export function findDeviations(
  spec: HardwareProfileSpec,
  expectations: FactExpectations,
  sections: readonly HardwareSection[],
): readonly Deviation[] {
  const found = Object.keys(expectations)
    .sort()
    .flatMap((path) => {
      const expectation = normalizeExpectation(expectations[path]!)
      const fact = findFact(path)
      const actual = fact && difference(fact, path, expectation, spec, sections)
      if (!fact || actual === undefined) return []

      const { severity: asked = 'warn' } = expectation
      const severity = actual === NOT_KNOWN && asked === 'block' ? 'warn' : asked
      return [
        { fact: path, expected: describeExpectation(fact.kind, expectation), actual, severity },
      ]
    })

  return found.sort((a, b) => RANK[a.severity] - RANK[b.severity])
}

/** Describes the actual value, or returns undefined if it meets the expectation. */
function difference(
  fact: Fact,
  path: string,
  expectation: FactExpectation,
  spec: HardwareProfileSpec,
  sections: readonly HardwareSection[],
): string | undefined {
  if (fact.of === 'Host') {
    const value = valueAtPath(sections, path)
    if (value !== undefined) {
      return meetsExpectation(fact.kind, expectation, value)
        ? undefined
        : describeValue(fact.kind, value)
    }

    const total = path === 'memory.installedBytes' && valueAtPath(sections, 'memory.totalBytes')
    if (typeof total !== 'number') return NOT_KNOWN
    if (meetsExpectation(fact.kind, expectation, total, KERNEL_LACK_PERCENT)) return undefined
    return `${describeValue(fact.kind, total)} usable`
  }

  const devices = inRole(fact, spec, sections)
  if (!devices) return NOT_KNOWN

  if (fact.field === 'count') {
    return meetsExpectation('Number', expectation, devices.length)
      ? undefined
      : String(devices.length)
  }

  return deviceDifference(fact, expectation, devices)
}

/** The devices that the fact applies to; undefined if the node has not reported their list. */
function inRole(
  { list, role }: Fact & { of: 'Devices' },
  spec: HardwareProfileSpec,
  sections: readonly HardwareSection[],
): readonly Device[] | undefined {
  const all = reportedDevices(sections, list)
  if (role === undefined) return all

  const kind = list as keyof typeof ROLE_FACTS
  return all?.filter((device) => hasRole(device, kind, spec[kind]?.[role] ?? {}))
}

/** Whether a disk or port matches a role; an unreported property does not match. */
export function hasRole(
  device: object,
  devices: keyof typeof ROLE_FACTS,
  role: FactExpectations,
): boolean {
  const kinds: Readonly<Record<string, Fact['kind']>> = ROLE_FACTS[devices]
  return Object.entries(role).every(([field, expectation]) => {
    const value = (device as Device)[field]
    return (
      value !== undefined &&
      meetsExpectation(kinds[field]!, normalizeExpectation(expectation), value)
    )
  })
}

/** "0104 (nvme3n1)" for each device that differs, or how many have what if they should agree. */
function deviceDifference(
  { field, kind }: Fact & { of: 'Devices' },
  expectation: FactExpectation,
  devices: readonly Device[],
): string | undefined {
  const known = devices.filter((device) => device[field] !== undefined)
  const wrong = known.filter((device) => !meetsExpectation(kind, expectation, device[field]))
  if (wrong.length > 0) {
    return wrong.map((one) => named(one, describeValue(kind, one[field]))).join(', ')
  }

  const values = known.map((device) => describeValue(kind, device[field]))
  if (expectation.same && new Set(values).size > 1) return formatValueCounts(values)
  return known.length < devices.length ? NOT_KNOWN : undefined
}

function named({ kernelName, locator, name }: Device, value: string): string {
  const device = kernelName ?? locator ?? name
  return typeof device === 'string' ? `${value} (${device})` : value
}
