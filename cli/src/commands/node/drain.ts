/**
 * `keelson node drain` and `resume`: move all VMs and replicas off a node, or return it to
 * service.
 */
import {
  type DrainNodeRequest,
  DrainNodeResponse,
  NodeServiceService,
  PlanMaintenanceResponse,
  RestoreNodeResponse,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { describe, type View } from '../../output/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  type Invocation,
  mutationFlags,
  optionalArguments,
  type Session,
  sizeBytes,
  text,
  toggle,
  waitFlags,
  wholeNumber,
} from '../../verb/index.ts'
import { drainView, finishDrain } from '../drain-view.ts'
import { setSchedulable } from './cordon.ts'
import { nodeKind } from './kind.ts'
import { describeSteps, requireNoBlockers } from './maintenance-view.ts'
import { nodesOrRack } from './targets.ts'

/** The arguments of `node drain` and `node maintenance enable`. */
export const drainArgs = { nodes: optionalArguments('names of the nodes', 'node') }

/** The flags that they share. */
export const drainFlags = {
  rack: text('name', 'select all nodes in this rack'),
  plan: text('id', 'run exactly the plan with this ID from a dry run, or fail'),
  bandwidth: sizeBytes('bandwidth limit in bytes per second, such as 100MiB', 'rate'),
  concurrency: wholeNumber('count', 'maximum concurrent moves per node (default: 2)', [1, 64]),
  ...mutationFlags,
  ...waitFlags,
}

/** `node drain`. */
export const drain = defineVerb({
  name: 'drain',
  summary: 'cordon a node and move its VMs and replicas away',
  description:
    'Kubernetes pods are evicted first. Each replica is recreated and synchronized elsewhere ' +
    'before it is removed. The drain runs in the background and survives a coordinator ' +
    'restart; cancelling its operation lets running moves finish. Exits with 4 if something ' +
    'cannot be moved. Use node resume to end the drain. For a short outage, use node ' +
    'maintenance instead.',
  args: drainArgs,
  flags: drainFlags,
  examples: [
    'node drain n1 --dry-run',
    'node drain n1 --plan drain-3f2a91c0',
    'node drain n1 --bandwidth 100MiB --timeout 4h',
    'node drain n1 --no-wait',
    'node drain --rack a --dry-run',
  ],
  run: (invocation) => drainNodes(invocation, {}),
})

/** Drains the selected nodes. `mode` has the request's fields for maintenance mode, or none. */
export async function drainNodes(
  { args: { nodes }, flags, session }: Invocation<typeof drainArgs, typeof drainFlags>,
  mode: Pick<DrainNodeRequest, 'keepReplicas' | 'maintenanceSeconds'>,
): Promise<void> {
  const { concurrency = 0, dryRun, rack, wait } = flags
  const names = await nodesOrRack(session, nodes, rack)
  if (names.length > 1 && flags.plan !== undefined) {
    throw usageError(`--plan applies to one node, but ${names.length} are selected`)
  }

  if (names.length > 1 && dryRun) return planDrains(session, names, mode.keepReplicas === true)

  const client = await session.client()
  // None of them takes what leaves another.
  if (names.length > 1) {
    for (const name of names) await setSchedulable(client, name, false, false)
  }

  const drains: Drained[] = []
  for (const name of names) {
    const request = {
      name,
      concurrency,
      dryRun,
      ...mode,
      planId: flags.plan,
      bandwidthBytesPerSecond: flags.bandwidth,
    }

    const drain = await client.call(NodeServiceService.drainNode, request)
    const json = DrainNodeResponse.toJSON(drain)
    drains.push({ name, drain, view: drainView(`node/${name}`, drain, json, dryRun) })
  }

  await session.print(together(drains.map(({ view }) => view)))

  const failures: KeelsonError[] = []
  for (const { drain, name } of drains) {
    await finishDrain(session, `node/${name}`, drain, wait && !dryRun).catch((error) => {
      if (!(error instanceof KeelsonError) || drains.length === 1) throw error

      failures.push(error)
    })
  }

  const [first, ...others] = failures
  if (first) {
    throw new KeelsonError(first.code, first.message, {
      details: [...first.details, ...others.map(({ message }) => message)],
      ...(first.reason && { reason: first.reason }),
    })
  }
}

interface Drained {
  readonly name: string
  readonly drain: DrainNodeResponse
  readonly view: View
}

/** Several answers as one; a single one stays as it is. */
function together(views: readonly View[]): View {
  const [only] = views
  if (views.length === 1 && only) return only
  return {
    json: { drains: views.map(({ json }) => json) },
    names: views.flatMap(({ names }) => names),
    human: (style) => views.map((view) => view.human(style)).join('\n'),
  }
}

async function planDrains(
  session: Session,
  names: readonly string[],
  moveVms: boolean,
): Promise<void> {
  const client = await session.client()
  const mode = moveVms
    ? { drain: false, moveVms, maxUnavailable: names.length }
    : { drain: true, maxUnavailable: 1 }

  const request = { names: [...names], labelSelector: '', ...mode }
  const response = await client.call(NodeServiceService.planMaintenance, request)
  await session.print({
    json: PlanMaintenanceResponse.toJSON(response),
    names: names.map((name) => `node/${name}`),
    human({ paint, wide }) {
      const to = describe(paint, wide)
      describeSteps(to, response.steps)
      to.line('Dry run: nothing was changed.')
      return to.text()
    },
  })
  requireNoBlockers(response.steps)
}

/** `node resume`. */
export const restore = defineVerb({
  name: 'resume',
  summary: 'return a drained node to service',
  description:
    'After maintenance mode, running VMs live-migrate back in the background, once their ' +
    'replicas have resynced. After a full drain, use placement rebalance.',
  args: { name: argument('name of the node', 'node') },
  flags: { leaveVms: toggle('do not move VMs back'), ...mutationFlags },
  examples: ['node resume n1', 'node resume n1 --leave-vms', 'node resume n1 --dry-run'],
  async run({ args: { name }, flags: { dryRun, leaveVms }, session }) {
    const client = await session.client()
    const request = { name, dryRun, leaveVms: leaveVms || undefined }
    const response = await client.call(NodeServiceService.restoreNode, request)
    const json = RestoreNodeResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`node/${name}`, 'would be used again', json))

    await session.print(rowView(nodeKind, response.node, json))
  },
})
