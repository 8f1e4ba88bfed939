/**
 * Parses and formats labels, and computes the labels with which a VM joins or leaves security
 * groups.
 */
import { checkLabels, parseSelector } from '@keelson/shared/model'

/** A resource's labels. */
export type Labels = Readonly<Record<string, string>>

/** Parses `key=value` entries, separated by commas or white space. */
export function parseLabels(text = ''): Labels {
  const entries = text
    .split(/[\s,]+/)
    .filter(Boolean)
    .map((entry) => {
      const [key, value, ...rest] = entry.split('=')
      if (value === undefined || rest.length > 0) throw new Error(`"${entry}" is not key=value`)
      return [key, value]
    })

  return checkLabels(Object.fromEntries(entries))
}

/** The `key=value` entries. */
export const formatLabels = (labels: Labels): string[] =>
  Object.entries(labels).map(([key, value]) => `${key}=${value}`)

/** Whether a selector has only `key=value` terms, so that it names the labels of its members. */
export const isEqualitySelector = (selector: string): boolean =>
  selector.split(',').every((term) => /^\s*[\w./-]+=[\w.-]*\s*$/.test(term))

/** `labels`, changed to match the selectors in `join` and none of those in `leave`. */
export function withMembership(
  labels: Labels,
  join: readonly string[],
  leave: readonly string[] = [],
): Labels {
  const labelsOf = (selectors: readonly string[]): Labels =>
    parseLabels(selectors.filter(isEqualitySelector).join())

  const removed = labelsOf(leave)
  const kept = Object.entries(labels).filter(([key]) => !Object.hasOwn(removed, key))
  const result = { ...Object.fromEntries(kept), ...labelsOf(join) }
  const matches = (selector: string): boolean => parseSelector(selector)(result)
  const conflict = join.find((selector) => !matches(selector)) ?? leave.find(matches)
  if (conflict !== undefined) {
    throw new Error(
      `the security group that selects ${conflict} conflicts with another chosen group`,
    )
  }

  return result
}
