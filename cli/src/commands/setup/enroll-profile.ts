/**
 * Handles the hardware profile during enrollment: looks it up, assigns it to the new node and
 * reports deviations.
 */
import { ConditionStatus, type Node, NodeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { CONFORMANT } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { Progress } from '../../output/index.ts'
import type { Check } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { findNode } from '../node/agent-health.ts'

const LOOK_MS = 500
/** A node reports its hardware on first contact, but probing many disks takes longer. */
const PATIENCE_MS = 60_000
/** What only tools know comes a little later: a deviation has to last this long. */
const LASTING_MS = 10_000

/** The profile's preflight check; `member` is the node if it is already enrolled. */
export function checkProfile(wanted: string, member: Node | undefined): Check {
  const check = (result: Check['result'], text: string): Check => ({
    name: 'profile',
    result,
    text,
  })
  if (member === undefined) return check('ok', `${wanted}, once it has joined`)

  const { meta, spec } = member
  if (spec?.profile === wanted) return check('ok', wanted)

  const change = `keelson profile apply ${meta?.name} --profile ${wanted}`
  return check(
    'warning',
    `the node is already enrolled and keeps its profile (${spec?.profile || 'none'}): ${change}`,
  )
}

/** Assigns a new node's profile and reports whether it conforms. Returns the updated node. */
export async function assignProfile(
  session: Session,
  name: string,
  profile: string,
): Promise<Node> {
  const client = await session.client()
  await client.call(NodeServiceService.updateNode, {
    name,
    profile,
    dryRun: false,
    schedulable: undefined,
    setLabels: {},
    removeLabels: [],
    setTaints: [],
    removeTaints: [],
  })

  const { clock, signal } = session.terminal
  const { progress } = session
  const options = { clock, signal, progress }
  return waitForProfileCheck(name, async () => findNode(client, name), options)
}

/**
 * Waits up to a minute for the node's comparison with its profile, and prints it. A deviation is
 * only a warning.
 */
export async function waitForProfileCheck(
  name: string,
  look: () => Promise<Node | undefined>,
  { clock, progress, signal }: { clock: Clock; progress: Progress; signal: AbortSignal },
): Promise<Node> {
  const startedAt = clock.now()
  let told = { message: '', since: startedAt }
  for (;;) {
    const node = await look()
    if (!node) throw new KeelsonError('NOT_FOUND', `node "${name}" was deleted during enrollment`)

    const found = node.status?.conditions.find(({ type }) => type === CONFORMANT)
    const { message = 'not compared yet', status } = found ?? {}
    const now = clock.now()
    if (message !== told.message) told = { message, since: now }

    if (status === ConditionStatus.CONDITION_STATUS_TRUE) {
      progress.note(`node/${name}: ${message}`)
      return node
    }

    const isLasting = now - told.since >= LASTING_MS
    const isKnown = status === ConditionStatus.CONDITION_STATUS_FALSE && isLasting
    if (isKnown || now - startedAt >= PATIENCE_MS) {
      progress.warn(`node/${name}: ${message}; see keelson profile explain ${name}`)
      return node
    }

    progress.show(`node/${name}: comparing it with its profile`)
    await sleep(clock, LOOK_MS, signal)
  }
}
