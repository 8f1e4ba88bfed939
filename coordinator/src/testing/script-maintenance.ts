/**
 * Golden script verbs for healing and maintenance:
 *
 *     settings healAfterMs=60000 heal=false     changes cluster settings
 *     heal                                      one pass of the controller
 *     resyncs                                   the resync queue, after one pass
 *     volume resync data --pause --priority 5   pauses its resyncs; --resume continues them
 *     maintain a1 a2 [--drain] [--away 2]       the maintenance plan for these nodes
 *     node evicted a1 [--left 3] [--message why]  how many pods are left on it
 *     node pods a1 [--cpu 2000 --memory 1GiB]  resources of its pods, with CPU in millicores
 *     node lose a1 [--accept-data-loss]         declares a node permanently lost
 *     node confirm-off a1 [--reason burnt]      confirms that an unreachable node is powered off
 */
import { formatSize, parseSize } from '@keelson/shared/model'
import { planMaintenance, resyncQueue } from '../kinds/index.ts'
import { submit, type Verb } from './script-tools.ts'
import { showDecision } from './show.ts'
import { healingCommands } from './walk-commands.ts'
import { stampedCommand, type World } from './world.ts'

export const MAINTENANCE_VERBS: Readonly<Record<string, Verb>> = {
  heal: (world) => heal(world),
  settings: (world, _command, pairs) => {
    const settings = Object.fromEntries(
      pairs.map((pair) => {
        const [name = '', value = ''] = pair.split('=')
        return [name, JSON.parse(value) as number | boolean]
      }),
    )

    return submit(world, 'UpdateReplicationSettings', 'settings', { settings })
  },
  resyncs(world) {
    const decision = world.decide(stampedCommand(world, 'QueueResyncs', 'resyncs', {}))
    const queue = resyncQueue(world.state).map(({ fromNode, remainingBytes, toNode, ...copy }) => {
      const { hasTurn, priority, state, volume } = copy
      const words = [state, formatSize(remainingBytes), priority !== 0 && `priority ${priority}`]
      const turn = hasTurn ? '>' : ' '
      return `${turn} ${volume} ${fromNode} to ${toNode}: ${words.filter(Boolean).join(', ')}`
    })

    return [showDecision(decision, world.state), ...queue].join('\n')
  },
  'volume resync': (world, { flag, has }, [volume = '']) => {
    const priority = flag('priority')
    return submit(world, 'UpdateResync', volume, {
      volume,
      paused: has('pause') ? true : has('resume') ? false : undefined,
      priority: priority === undefined ? undefined : Number(priority),
    })
  },
  'node drain': (world, { flag, has }, [node = '']) => {
    const concurrency = Number(flag('concurrency') ?? 0)
    const fields = { node, concurrency, dryRun: has('dry-run') }
    const stamp = world.stamp(`drain ${node}`)
    const command = { type: 'DrainNode', stamp, ...fields } as const
    const shown = has('approved') && world.decide({ ...command, dryRun: true }).outcome.drain
    const decision = world.decide({ ...command, ...(shown && { approved: { ...shown, id: 'p' } }) })
    const { blockers = [], copiedBytes = 0, moves = [] } = decision.outcome.drain ?? {}
    return [
      fields.dryRun ? `would empty ${node}` : showDecision(decision, world.state),
      ...moves.map(({ subject, toNode }) => `  ${subject} to ${toNode}`),
      ...blockers.map(({ reason, subject }) => `  ${subject} stays: ${reason}`),
      `  ${formatSize(copiedBytes)} to copy`,
    ].join('\n')
  },
  maintain: (world, { flag, has }, nodes) =>
    [
      ...planMaintenance(world.state, world.stamp('maintain'), {
        nodes,
        isDrain: has('drain'),
        maximumAway: Number(flag('away') ?? 1),
      }),
    ]
      .filter((step) => step !== undefined)
      .map(({ copiedBytes, exposedVolumes, nodes: together, reasons }) =>
        [
          `${together.join(' and ')}: ${formatSize(copiedBytes)} to copy`,
          ...exposedVolumes.map((volume) => `  one copy of ${volume}`),
          ...reasons.map((reason) => `  ${reason}`),
        ].join('\n'),
      )
      .join('\n'),
  'node confirm-off': (world, { flag, has }, [node = '']) => {
    const fields = { node, why: flag('reason') ?? '', dryRun: has('dry-run') }
    const stamp = { ...world.stamp(`off ${node}`), actor: 'user/ada' }
    const decision = world.decide({ type: 'ConfirmNodeOff', stamp, ...fields })
    const { machines = [], volumes = [], waiting = [] } = decision.outcome.released ?? {}
    return [
      fields.dryRun ? `would be off: ${node}` : showDecision(decision, world.state),
      ...volumes.map((name) => `  volume/${name} can be used elsewhere`),
      ...waiting.map((name) => `  volume/${name} waits for ${node}`),
      ...machines.map((name) => `  vm/${name} can be moved`),
    ].join('\n')
  },
  'node evicted': (world, { flag }, [node = '']) => {
    const fields = { podsLeft: Number(flag('left') ?? 0), message: flag('message') ?? '' }
    return submit(world, 'ReportEviction', node, { node, ...fields })
  },
  'node pods': (world, { flag }, [node = '']) => {
    const [cpu, memory] = [flag('cpu'), flag('memory')]
    const podUse = cpu && memory && { cpuMillis: Number(cpu), memoryBytes: parseSize(memory) }
    return submit(world, 'ReportPodUse', node, { node, podUse: podUse || undefined })
  },
  'node restore': (world, _command, [node = '']) => submit(world, 'RestoreNode', node, { node }),
  rebalance: (world) => {
    const lines: string[] = []
    for (const operation of world.state.rebalances.sortedIds()) {
      for (let wrote = true; wrote;) {
        const stamp = world.stamp(`advance ${operation}`)
        const decision = world.decide({ type: 'AdvanceRebalance', stamp, operation })
        wrote = decision.writes.length > 0
        if (wrote) lines.push(...showDecision(decision, world.state).split('\n').slice(1))
      }
    }

    return lines.join('\n') || 'nothing is due'
  },
  'node lose': (world, { has }, [node = '']) => {
    const fields = { node, acceptDataLoss: has('accept-data-loss'), dryRun: has('dry-run') }
    return submit(world, 'LoseNode', node, fields)
  },
}

/** One pass of the controller, with what it did. */
function heal(world: World): string {
  const lines: string[] = []
  for (const command of healingCommands(world)) {
    const decision = world.decide(command)
    if (decision.writes.length > 0) lines.push(showDecision(decision, world.state))
  }

  return lines.join('\n') || 'nothing to heal'
}
