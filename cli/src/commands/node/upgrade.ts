/** `keelson node upgrade`: upgrade node agents one at a time (rolling upgrade). */

import { ClusterServiceService, type Node, NodePhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { listView } from '../../resource/index.ts'
import {
  AGENT_DIRECTORY,
  agentFlag,
  agentSection,
  agentService,
  connectHost,
  findAgent,
  type NamedHost,
  NODE_REPAIRS,
  type PackedAgent,
  readStatus,
  repairNode,
  type SshLoginValues,
  type SshTarget,
  type SurveyedAgent,
  sshLoginFlags,
  surveyHost,
  upgradeService,
} from '../../servers/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  type Session,
  toggle,
} from '../../verb/index.ts'
import { findNode, readyVolumes, untilHealthy } from './agent-health.ts'
import { nodeKind } from './kind.ts'
import { addressOfNode, chosenNodes } from './targets.ts'
import { requireExpectedNode } from './unenroll.ts'
import { requireUpgradeWindow } from './upgrade-window.ts'

const PATIENCE_MS = 300_000

/** `node upgrade`. */
export const upgrade = defineVerb({
  name: 'upgrade',
  summary: 'upgrade node agents one at a time (rolling upgrade)',
  description:
    'Volumes stay attached during the upgrade. The next node starts once the agent has ' +
    'reconnected and its volumes are ready again. Otherwise the node rolls back to its ' +
    'previous agent and the upgrade stops.',
  args: { nodes: optionalArguments('names of the nodes', 'node') },
  flags: {
    all: toggle('select all nodes'),
    ...sshLoginFlags,
    agent: agentFlag,
    ...mutationFlags,
  },
  examples: ['node upgrade n1', 'node upgrade --all --dry-run', 'node upgrade --all --timeout 5m'],
  async run({ args: { nodes }, flags, session }) {
    const names = await chosenNodes(session, nodes, flags.all)

    // Only the coordinators count, because this command is the remedy for an agent that is too old.
    requireUpgradeWindow(await readStatus(session))

    const agent = await findAgent(session, flags.agent)
    const upgraded: Node[] = []
    for (const name of names) {
      const node = await upgradeAgent(session, name, agent, flags)
      if (node) upgraded.push(node)
    }

    const json = { nodes: upgraded.map(({ meta }) => ({ name: meta?.name })) }
    if (!flags.dryRun) await session.print(listView(nodeKind, upgraded, json))
  },
})

/**
 * Whether a node does not yet run the agent with that digest; an earlier upgrade may have
 * been interrupted. Throws FAILED_PRECONDITION if the SSH host is a different node, or the node is
 * not online.
 */
export function needsUpgrade(
  name: string,
  node: Node | undefined,
  found: SurveyedAgent,
  { clusterId, digest }: { readonly clusterId: string; readonly digest: string },
): boolean {
  requireExpectedNode(found, name, clusterId)

  if (found.node === '') {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the server at the SSH address of node "${name}" is not enrolled`,
    )
  }

  if (node?.status?.phase !== NodePhase.NODE_PHASE_ONLINE) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node/${name} is not online: bring it back first`,
      {
        details: [
          'see journalctl -u keelson-agent on the node',
          `the previous agent is kept as ${AGENT_DIRECTORY}/keelson-agent.former`,
        ],
      },
    )
  }

  return found.digest !== digest || !found.isCurrent
}

/** Upgrades one node, or rolls it back and raises ABORTED. Undefined if nothing was done. */
export async function upgradeAgent(
  session: Session,
  name: string,
  agent: PackedAgent,
  flags: SshLoginValues & { readonly dryRun: boolean; readonly address?: SshTarget },
): Promise<Node | undefined> {
  const { progress } = session
  const client = await session.client()
  const host = await connectHost(
    session,
    flags.address ?? (await addressOfNode(session, name)),
    flags,
  )

  try {
    const found = await surveyHost(host, [agentSection])
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const isOutdated = needsUpgrade(name, await findNode(client, name), found.agent, {
      clusterId: status?.clusterId ?? '',
      digest: agent.digest,
    })

    const server = { host, name }
    const repairs = Object.groupBy(NODE_REPAIRS, ({ when }) => when)
    await repairNode(session, server, repairs['before-agent'] ?? [], flags.dryRun)

    let upgraded: Node | undefined
    if (!isOutdated) progress.note(`node/${name} has this agent already`)
    else if (flags.dryRun) progress.note(`node/${name} would be upgraded`)
    else upgraded = await replaceAgent(session, server, agent)

    await repairNode(session, server, repairs['after-agent'] ?? [], flags.dryRun)
    return upgraded
  } finally {
    host.close()
  }
}

async function replaceAgent(
  session: Session,
  server: NamedHost,
  agent: PackedAgent,
): Promise<Node | undefined> {
  const { name } = server
  const client = await session.client()
  const volumes = await readyVolumes(client, name)
  const untilWorking = (): Promise<Node> =>
    untilHealthy(session, name, volumes, session.givenTimeoutMs ?? PATIENCE_MS)

  await upgradeService(session, server, agentService(session, server, agent, untilWorking))

  session.progress.note(`node/${name} upgraded, ${volumes.size} volumes ready as before`)
  return findNode(client, name)
}
