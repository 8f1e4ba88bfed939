/** Reports nodes whose DRBD module has known bugs that lose writes. */
import type { Node } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** The release to install instead of a DRBD 9 with known lost writes; undefined for any other. */
function fixedReleaseFor({ status }: Node): string | undefined {
  const version = status.replication?.moduleVersion ?? ''
  const [major, minor = 0, patch = 0] = version.split(/\D/).map(Number)
  if (major !== 9) return undefined

  if (minor < 2 || (minor === 2 && patch < 21)) return '9.2.21'
  return minor === 3 && patch < 5 ? '9.3.5' : undefined
}

const affectedNodes = createSelection(
  (node: Node) => !node.status.simulated && fixedReleaseFor(node) !== undefined,
)

/**
 * The finding is not urgent. Nothing has failed yet, and the remedy is a planned reboot of one node
 * after another. A hurried one would cause the very resyncs in which these bugs strike.
 */
export function drbdVersionFinding(state: StateView): FindingGroup {
  return {
    reason: 'DrbdLosesWrites',
    urgency: 'Soon',
    one: '{} runs a DRBD version that can lose writes',
    many: '{} nodes run a DRBD version that can lose writes',
    effect: () =>
      'replicas can differ after a resync although all are Ready; install DRBD 9.2.21, or 9.3.5 or later, and reboot one node at a time in maintenance mode',
    command: 'keelson node show {}',
    commandOfMany: 'keelson node list',
    cases: affectedNodes(state.nodes).map((node) => ({
      subject: `node/${node.meta.name}`,
      message: `runs DRBD ${node.status.replication!.moduleVersion}; fixed in ${fixedReleaseFor(node)}`,
    })),
  }
}
