/** `keelson node reboot`: reboot nodes over SSH in turn, keeping volumes available. */
import { NodeServiceService, type PlanMaintenanceResponse } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import type { Client } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { plainTable, renderTable } from '../../output/index.ts'
import { listView } from '../../resource/index.ts'
import {
  checkNextKernel,
  connectHost,
  readBootId,
  restartHost,
  type SshLoginValues,
  sshLoginFlags,
} from '../../ssh/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  type Session,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { findNode } from './agent-health.ts'
import { nodeKind } from './kind.ts'
import {
  checkColumns,
  checkNodes,
  checksView,
  createFleet,
  currentRebootStage,
  describeRest,
  type Fleet,
  NO_ISSUED_ACTIONS,
  type NodeRebootProgress,
  type RebootPreflightFacts,
  rebootAll,
  requireChecksPassed,
} from './reboot/index.ts'
import { addressOfNode, chosenNodes } from './targets.ts'

/** Servers test their memory before they boot. */
const PATIENCE_MS = 600_000

interface RebootValues extends SshLoginValues {
  readonly drain: boolean
  readonly rolling: boolean
  readonly skipKernelCheck: boolean
}

/** `node reboot`. */
export const reboot = defineVerb({
  name: 'reboot',
  summary: 'reboot nodes over SSH in turn, keeping volumes available',
  description:
    'Checks all nodes first. Each node is cordoned, rebooted once that is safe, and uncordoned ' +
    'when its volumes are ready again. If a node does not return, it stays cordoned and the ' +
    'run stops; repeat the command to resume. --timeout limits how long a node may make no ' +
    'progress (default: 10m).',
  args: { nodes: optionalArguments('names of the nodes', 'node') },
  flags: {
    all: toggle('select all nodes'),
    rolling: toggle('reboot nodes in turn, each in maintenance mode, which moves its VMs away'),
    maxUnavailable: wholeNumber(
      'count',
      'with --rolling: maximum number of unavailable nodes (default: 1)',
      [1, 100],
    ),
    drain: toggle('move the replicas away too before each reboot'),
    skipKernelCheck: toggle('reboot even if the newest installed kernel lacks DRBD or ZFS'),
    ...sshLoginFlags,
    ...mutationFlags,
  },
  examples: [
    'node reboot n1',
    'node reboot --all --rolling --dry-run',
    'node reboot n1 n2 n3 --rolling --drain --timeout 30m',
    'node reboot --all --rolling --max-unavailable 3',
  ],
  async run({ args, flags, session }) {
    const { maxUnavailable = 1 } = flags
    const { progress, terminal } = session
    const { clock, signal } = terminal
    const names = await chosenNodes(session, args.nodes, flags.all)
    if (names.length > 1 && !flags.rolling)
      throw usageError(
        `rebooting ${names.length} nodes requires --rolling`,
        '--rolling reboots them one after the other',
      )
    const client = await session.client()
    const moveVms = flags.rolling && !flags.drain
    const fleet = createFleet({
      client,
      clock,
      isDraining: flags.drain,
      moveVms,
      restart: (node, bootId, whyNot) =>
        onHost(session, node, flags, async (host) => {
          // A kernel may have been installed while the node waited for its turn.
          const problem = await kernelProblemOf(host, flags)
          const reasons = problem ? [problem] : await whyNot()
          if (reasons.length === 0) await restartHost(host, bootId)
          return reasons
        }),
    })
    const checks = checkNodes(await lookAtAll(session, names, fleet, flags))
    if (flags.dryRun) {
      const plan = flags.drain
        ? undefined
        : await planReboots(client, names, maxUnavailable, moveVms)
      await session.print(checksView(checks, plan))
    }
    if (!flags.dryRun)
      for (const line of renderTable(checkColumns, checks, plainTable).trimEnd().split('\n'))
        progress.note(line)
    requireChecksPassed(checks)
    if (flags.dryRun) return
    const patienceMs = session.givenTimeoutMs ?? PATIENCE_MS
    const options = { maxUnavailable, patienceMs, clock, signal, progress }
    refuseUnfinished(session, await rebootAll(names, fleet, options))
    await fleet.forget(names)
    const nodes = await Promise.all(names.map((name) => findNode(client, name)))
    const found = nodes.filter((node) => node !== undefined)
    await session.print(listView(nodeKind, found, { nodes: names.map((name) => ({ name })) }))
  },
})

/** The reboot order; undefined if the coordinator does not support planning it yet. */
async function planReboots(
  client: Client,
  names: readonly string[],
  maxUnavailable: number,
  moveVms: boolean,
): Promise<PlanMaintenanceResponse | undefined> {
  const request = { names: [...names], labelSelector: '', drain: false, maxUnavailable, moveVms }
  try {
    return await client.call(NodeServiceService.planMaintenance, request)
  } catch (error) {
    if (error instanceof KeelsonError && error.code === 'UNIMPLEMENTED') return undefined
    throw error
  }
}

async function onHost<T>(
  session: Session,
  node: string,
  flags: SshLoginValues,
  act: (host: RemoteHost) => Promise<T>,
): Promise<T> {
  const host = await connectHost(session, await addressOfNode(session, node), flags)
  try {
    return await act(host)
  } finally {
    host.close()
  }
}

/** Sequential, because the user may be prompted for each host key. */
async function lookAtAll(
  session: Session,
  names: readonly string[],
  fleet: Fleet,
  flags: RebootValues,
): Promise<readonly RebootPreflightFacts[]> {
  const client = await session.client()
  const found: RebootPreflightFacts[] = []
  for (const name of names) {
    session.progress.show(`checking node/${name}, ${found.length + 1} of ${names.length}`)
    const sight = await fleet.look(name)
    // The other nodes are already in progress, or unreachable.
    const isNext = sight.isOnline && currentRebootStage(sight, NO_ISSUED_ACTIONS) === 'waiting'
    const hostProblem = isNext ? await checkHost(session, name, sight.bootId, flags) : ''
    let reasons: readonly string[] = []
    if (isNext && flags.drain) {
      const request = { name, concurrency: 0, dryRun: true }
      const { blockers } = await client.call(NodeServiceService.drainNode, request)
      reasons = blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)
    } else if (isNext) {
      const moveVms = flags.rolling && (await findNode(client, name))?.spec?.schedulable
      reasons = (await client.call(NodeServiceService.checkReboot, { name, moveVms })).reasons
    }
    found.push({ name, sight, hostProblem, reasons })
  }
  session.progress.clear()
  return found
}

async function kernelProblemOf(host: RemoteHost, flags: RebootValues): Promise<string> {
  const problem = flags.skipKernelCheck ? '' : await checkNextKernel(host)
  return problem && `${problem} (if it boots another kernel, pass --skip-kernel-check)`
}

async function checkHost(
  session: Session,
  node: string,
  bootId: string,
  flags: RebootValues,
): Promise<string> {
  try {
    return await onHost(session, node, flags, async (host) =>
      (await readBootId(host)) === bootId
        ? kernelProblemOf(host, flags)
        : 'its SSH address belongs to a different server',
    )
  } catch (error) {
    session.terminal.signal.throwIfAborted()
    return errorChain(error)
  }
}

/** Throws the first failure with each node's progress; after Ctrl-C, prints the progress first. */
function refuseUnfinished(
  { progress, terminal }: Session,
  runs: readonly NodeRebootProgress[],
): void {
  const rest = describeRest(runs)
  if (terminal.signal.aborted) for (const line of rest) progress.warn(line)
  terminal.signal.throwIfAborted()
  const failure = runs.find((run) => run.failure)?.failure
  if (!failure) return
  const { code, details, message, reason } = failure
  throw new KeelsonError(code, message, {
    cause: failure.cause,
    details: [...details, ...rest],
    ...(reason && { reason }),
  })
}
