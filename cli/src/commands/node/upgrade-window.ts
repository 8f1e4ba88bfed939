/** Refuses to upgrade a cluster that runs a program from before the upgrade window. */
import type { ClusterStatus, Node } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isOutsideUpgradeWindow, PREVIOUS_RELEASE } from '@keelson/shared/model'

const MAX_LISTED = 10

/**
 * Raises FAILED_PRECONDITION, and names the release to go through. Coordinators that are down and
 * nodes that are offline count, because they return with the version that they had.
 */
export function requireUpgradeWindow(status: ClusterStatus, nodes: readonly Node[] = []): void {
  const members = [...status.coordinators, ...status.missingCoordinators]
  // The embedded store has no members.
  const coordinators = members.length > 0 ? members : [{ ...status, address: status.leader }]
  const oldCoordinators = coordinators.filter(({ version }) => isOutsideUpgradeWindow(version))
  const oldNodes = nodes.filter((node) => isOutsideUpgradeWindow(node.status?.agentVersion ?? ''))
  const found = [
    ...oldCoordinators.map(({ address, version }) => `coordinator ${address} runs ${version}`),
    ...oldNodes.map((node) => `node/${node.meta?.name} runs agent ${node.status?.agentVersion}`),
  ]
  if (found.length === 0) return

  const { version } = PREVIOUS_RELEASE
  const names = oldNodes.length > MAX_LISTED ? ['--all'] : oldNodes.map(({ meta }) => meta?.name)
  const remedy =
    oldCoordinators.length > 0
      ? 'keelson cluster upgrade'
      : `keelson node upgrade ${names.join(' ')}`

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `this release upgrades only from ${version} or later: upgrade to ${version} first`,
    {
      details: [
        ...found.slice(0, MAX_LISTED),
        ...(found.length > MAX_LISTED ? [`… and ${found.length - MAX_LISTED} more`] : []),
        `nothing was changed; with the CLI of ${version}, run: ${remedy}`,
      ],
    },
  )
}
