/** The upgrade window: this release runs together with the previous one, and with none before. */
import type { Node } from '../gen/model/index.ts'
import { byName } from './name-order.ts'

/** Each release raises this; see RELEASING.md. Stored data of older releases still opens. */
export const PREVIOUS_RELEASE = {
  version: '0.5.0',
  /** Its newest schema version, and the oldest that this release writes. */
  schemaVersion: 25,
  /** The upgrade suites build it from this commit. */
  commit: '694ebd9e',
} as const

/** Whether a program is older than the previous release. An empty version is not known yet. */
export function isOutsideUpgradeWindow(version: string): boolean {
  return version !== '' && compareVersions(version, PREVIOUS_RELEASE.version) < 0
}

/** Whether a node is neither cordoned nor runs an agent that is sent no work. */
export function takesNewWork(node: Node | undefined): boolean {
  return node?.spec.schedulable === true && !isOutsideUpgradeWindow(node.status.agentVersion)
}

/** Negative if `a` is the older version, and positive if it is the newer one. */
export function compareVersions(a: string, b: string): number {
  return byName(a, b)
}
