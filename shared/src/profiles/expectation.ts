/** Evaluates and formats a hardware profile's expectation for one value. */
import {
  byName,
  type FactExpectation,
  type FactExpectations,
  formatSize,
  parseSize,
  type Scalar,
} from '../model/index.ts'
import type { FactKind } from './facts.ts'

/** An expectation in its full form. */
export function normalizeExpectation(expectation: FactExpectations[string]): FactExpectation {
  return typeof expectation === 'object' && !Array.isArray(expectation)
    ? (expectation as FactExpectation)
    : { is: expectation as Scalar }
}

/**
 * Whether a known value meets the expectation. `lackPercent` is the shortfall allowed for
 * measurement. `same` concerns several values and is not checked here.
 */
export function meetsExpectation(
  kind: FactKind,
  expectation: FactExpectation,
  value: unknown,
  lackPercent = 0,
): boolean {
  const { is, max, min, tolerancePercent = 0 } = expectation
  if (kind === 'Number' || kind === 'Bytes') {
    const actual = value as number
    const most = actual / (1 - lackPercent / 100)
    const slack = (numberOf(is) * tolerancePercent) / 100
    return (
      (is === undefined || (most >= numberOf(is) - slack && actual <= numberOf(is) + slack)) &&
      (min === undefined || most >= numberOf(min)) &&
      (max === undefined || actual <= numberOf(max))
    )
  }

  if (kind === 'Boolean') return is === undefined || is === value

  const wanted = (Array.isArray(is) ? is : is === undefined ? [] : [is]) as readonly string[]
  if (kind === 'Words') return wanted.every((word) => (value as readonly string[]).includes(word))
  return (
    (is === undefined || wanted.some((pattern) => matchesWildcard(pattern, value as string))) &&
    (min === undefined || isVersionFrom(String(min), value as string))
  )
}

/** Numbers as they are, sizes in bytes; 0 for what is not asked for. */
function numberOf(value: FactExpectation['is']): number {
  if (typeof value === 'number') return value
  return typeof value === 'string' ? parseSize(value) : 0
}

/** Whether a text fits a pattern in which `*` stands for anything. Takes time linear in both. */
export function matchesWildcard(pattern: string, text: string): boolean {
  const [first = '', ...others] = pattern.split('*')
  const last = others.pop()
  if (last === undefined) return text === pattern
  if (!text.startsWith(first)) return false

  let at = first.length
  for (const part of others) {
    const found = text.indexOf(part, at)
    if (found < 0) return false

    at = found + part.length
  }

  return text.length - at >= last.length && text.endsWith(last)
}

/** "2.10.1" comes after "2.3.5", and "0105" after "0104". */
function isVersionFrom(lowest: string, version: string): boolean {
  return byName(version, lowest) >= 0
}

/** Such as "512 GiB ± 3 %", "8 to 10", "Dell* or HPE" or "all the same". */
export function describeExpectation(kind: FactKind, expectation: FactExpectation): string {
  const { is, max, min, same, tolerancePercent } = expectation
  const parts: string[] = []
  if (is !== undefined) {
    const all = (Array.isArray(is) ? is : [is]) as readonly Scalar[]
    const text = all.map((one) => describeValue(kind, one)).join(kind === 'Words' ? ', ' : ' or ')
    parts.push(tolerancePercent ? `${text} ± ${tolerancePercent} %` : text)
  }

  const [low, high] = [min, max].map((one) => one !== undefined && describeValue(kind, one))
  if (low && high) parts.push(low === high ? low : `${low} to ${high}`)
  else if (low) parts.push(`at least ${low}`)
  else if (high) parts.push(`at most ${high}`)
  if (same) parts.push('all the same')
  return parts.join(', ')
}

/** A value for people. */
export function describeValue(kind: FactKind, value: unknown): string {
  if (kind === 'Bytes') return formatSize(numberOf(value as Scalar))
  if (kind === 'Boolean') return value === true ? 'yes' : 'no'
  return Array.isArray(value) ? value.join(', ') : String(value) || 'none'
}
