/** `keelson node upgrade`: upgrade node agents one at a time (rolling upgrade). */
import { ClusterServiceService, type Node, NodePhase } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost, SshAddress } from '@keelson/shared/exec'
import { listView } from '../../resource/index.ts'
import {
  AGENT_DIRECTORY,
  agentFlag,
  connectHost,
  deliverAgent,
  findAgent,
  hasAgent,
  type PackedAgent,
  restoreAgent,
  type SshLoginValues,
  type SurveyedAgent,
  sshLoginFlags,
  startAgent,
  surveyHost,
} from '../../ssh/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  type Session,
  toggle,
} from '../../verb/index.ts'
import { findNode, type ReadyVolumes, readyVolumes, untilHealthy } from './agent-health.ts'
import { nodeKind } from './kind.ts'
import { addressOfNode, chosenNodes } from './targets.ts'
import { requireExpectedNode } from './unenroll.ts'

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
 * The remaining steps until a node runs the agent with that digest; an earlier upgrade may have
 * been interrupted. Throws FAILED_PRECONDITION if the SSH host is a different node, or the node is
 * not online.
 */
export function stepsToUpgrade(
  name: string,
  node: Node | undefined,
  found: SurveyedAgent,
  { clusterId, digest }: { readonly clusterId: string; readonly digest: string },
): ('agent' | 'start')[] {
  requireExpectedNode(found, name, clusterId)
  if (found.node === '')
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the server at the SSH address of node "${name}" is not enrolled`,
    )
  if (node?.status?.phase !== NodePhase.NODE_PHASE_ONLINE)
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
  if (found.digest !== digest) return ['agent', 'start']
  return found.isCurrent ? [] : ['start']
}

/** Upgrades one node, or rolls it back and raises ABORTED. Undefined if nothing was done. */
export async function upgradeAgent(
  session: Session,
  name: string,
  agent: PackedAgent,
  flags: SshLoginValues & { readonly dryRun: boolean; readonly address?: SshAddress },
): Promise<Node | undefined> {
  const { progress, terminal } = session
  const client = await session.client()
  const host = await connectHost(
    session,
    flags.address ?? (await addressOfNode(session, name)),
    flags,
  )
  try {
    const found = await surveyHost(host, [], () => terminal.clock.now())
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const steps = stepsToUpgrade(name, await findNode(client, name), found.agent, {
      clusterId: status?.clusterId ?? '',
      digest: agent.digest,
    })
    if (steps.length === 0) {
      progress.note(`node/${name} has this agent already`)
      return undefined
    }
    if (flags.dryRun) {
      progress.note(`node/${name} would be upgraded`)
      return undefined
    }
    const volumes = await readyVolumes(client, name)
    // Sent again, it would take the place of the former agent, too.
    if (steps.includes('agent')) await deliverAgent(session, host, agent)
    const upgraded = await startOrRestore(session, host, { agent, name, volumes })
    progress.note(`node/${name} upgraded, ${volumes.size} volumes ready as before`)
    return upgraded
  } finally {
    host.close()
  }
}

async function startOrRestore(
  session: Session,
  host: RemoteHost,
  wanted: { readonly agent: PackedAgent; readonly name: string; readonly volumes: ReadyVolumes },
): Promise<Node> {
  const { agent, name, volumes } = wanted
  const timeoutMs = session.givenTimeoutMs ?? PATIENCE_MS
  try {
    await startAgent(host)
    const node = await untilHealthy(session, name, volumes, timeoutMs)
    if (await hasAgent(host, agent)) return node
    throw new KeelsonError(
      'ABORTED',
      'the new agent kept exiting, so the node rolled back to the previous one',
    )
  } catch (error) {
    if (session.terminal.signal.aborted) throw error
    session.progress.warn(`node/${name}: ${errorChain(error)}; rolling back to the previous agent`)
    await restoreAgent(host)
    await startAgent(host)
    const after = await untilHealthy(session, name, volumes, timeoutMs).then(
      () => 'the node has recovered',
      (problem) => `the previous agent also fails: ${errorChain(problem)}`,
    )
    const { details } = KeelsonError.from(error)
    throw new KeelsonError('ABORTED', `node/${name} was rolled back to its previous agent`, {
      details: [errorChain(error), ...details, after, 'the remaining nodes were not upgraded'],
    })
  }
}
