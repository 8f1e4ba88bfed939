/**
 * Rolls a change out to Talos nodes, one reboot at a time. Nodes with an agent go through Keelson's
 * rolling reboot; before Keelson is installed, only Talos' own health counts.
 */
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { attempts } from '@keelson/shared/runtime'
import { duration, plainTable, renderTable } from '../../output/index.ts'
import { requireConsent } from '../../servers/index.ts'
import { createTalosRestart, type TalosCluster } from '../../talos/index.ts'
import { mutationFlags, type Session, texts, toggle } from '../../verb/index.ts'
import {
  createTalosRebooter,
  prepareRollingReboot,
  REBOOT_LABEL,
  REBOOT_PATIENCE_MS,
  requireChecksPassed,
  talosLoginFlags,
} from '../node/reboot/index.ts'
import { nodesBy } from '../node/targets.ts'
import { planColumns, refuseProblems, type SurveyedNode, surveyView } from './survey.ts'

const POLL_MS = 1_000

/** The flags of commands that reboot Talos nodes. */
export const rolloutFlags = {
  node: texts('address', "Talos node; may be repeated (default: the talosconfig context's nodes)"),
  ...talosLoginFlags,
  yes: toggle('do not ask for confirmation'),
  ...mutationFlags,
} as const

/** Checks, asks, reboots and prints the result. Stops at the first node that does not recover. */
export async function rollOut(
  session: Session,
  cluster: TalosCluster,
  nodes: readonly SurveyedNode[],
  { dryRun, yes }: { readonly dryRun: boolean; readonly yes: boolean },
): Promise<void> {
  const { progress } = session
  const changing = nodes.filter(({ change }) => change)
  const problems: string[] = []

  // Unchanged nodes count too: the previous run may have stopped at one of them.
  for (const { address, bootId, change } of changing.length > 0 ? nodes : []) {
    const problem = await createTalosRestart(cluster, address, change).check(bootId)
    if (problem) problems.push(`${address}: ${problem}`)
  }

  refuseProblems(problems)

  const rebootMembers = await prepareMembers(
    session,
    cluster,
    nodes.filter(({ hasAgent }) => hasAgent),
  )
  if (dryRun) return session.print(surveyView(nodes, 'planned'))

  if (changing.length > 0 || rebootMembers) {
    progress.plan(renderTable(planColumns, nodes, plainTable))
    await requireConsent(session, 'Apply this plan, rebooting one node at a time?', yes)
  }

  for (const { address, change } of changing) {
    if (!change?.prepare) continue

    progress.show(`preparing ${address}`)
    await cluster.on(address, change.prepare).catch((error: unknown) => {
      session.terminal.signal.throwIfAborted()
      refuseProblems([`${address}: ${errorChain(error)}`])
    })
  }

  await rebootMembers?.()

  for (const node of changing) {
    if (!node.hasAgent) await rebootWithoutAgent(session, cluster, node)
  }

  progress.clear()
  await session.print(surveyView(nodes, 'changed'))
}

/** Checks the nodes with the coordinator. Returns their rolling reboot, if any needs one. */
async function prepareMembers(
  session: Session,
  cluster: TalosCluster,
  nodes: readonly SurveyedNode[],
): Promise<(() => Promise<void>) | undefined> {
  if (nodes.length === 0) return undefined

  const known = await nodesBy(session, '').catch((cause: unknown) => {
    const { code, details } = KeelsonError.from(cause)
    throw new KeelsonError(code, 'the nodes run Keelson, so a safe reboot needs its coordinator', {
      cause,
      details,
    })
  })

  const members = new Map<string, SurveyedNode>()
  const problems: string[] = []
  for (const node of nodes) {
    const meta = known.find(({ status }) => status?.bootId === node.bootId)?.meta
    if (!meta) problems.push(`${node.address}: its agent is not connected to this Keelson cluster`)
    // An interrupted run may have left a changed node in maintenance mode.
    else if (node.change || meta.labels[REBOOT_LABEL]) members.set(meta.name, node)
  }

  refuseProblems(problems)
  if (members.size === 0) return undefined

  const rebooter = createTalosRebooter(
    new Map(
      [...members].map(([name, { address, change }]) => [
        name,
        createTalosRestart(cluster, address, change),
      ]),
    ),
  )

  const names = [...members.keys()]
  const { checks, run } = await prepareRollingReboot(session, names, rebooter, {
    drain: false,
    rolling: true,
  })

  requireChecksPassed(checks)
  return () => run(names.filter((name) => members.get(name)?.change))
}

async function rebootWithoutAgent(
  session: Session,
  cluster: TalosCluster,
  { address, bootId, change }: SurveyedNode,
): Promise<void> {
  const { pending, restart } = createTalosRestart(cluster, address, change)
  await waitFor(session, address, async () => (await restart(bootId)).join('; '))
  session.progress.note(`${address} is rebooting`)
  await waitFor(session, address, pending)
  session.progress.note(`${address} is back`)
}

/** Repeats a step until it returns no problem. */
async function waitFor(
  { givenTimeoutMs = REBOOT_PATIENCE_MS, progress, terminal }: Session,
  address: string,
  step: () => Promise<string>,
): Promise<void> {
  let problem = ''
  for await (const _ of attempts(terminal, givenTimeoutMs, POLL_MS)) {
    problem = await step().catch((error: unknown) => {
      terminal.signal.throwIfAborted()

      // Talos cancels open calls when it shuts down.
      const codes = ['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'CANCELLED'] as const
      if (codes.some((code) => isCode(error, code))) return errorChain(error)
      throw error
    })

    if (problem === '') return

    progress.show(`${address}: ${problem}`)
  }

  const message = `gave up on ${address} after ${duration(givenTimeoutMs)}: ${problem}`
  throw new KeelsonError('DEADLINE_EXCEEDED', message, {
    details: ['check its console, then repeat the command; completed nodes are skipped'],
  })
}
