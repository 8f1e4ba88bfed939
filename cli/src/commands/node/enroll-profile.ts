/** The hardware profile of a host that joins: looked up before, given afterwards, then compared. */
import { ConditionStatus, type Node, NodeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { CONFORMANT } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { Check } from '../../hosts/index.ts'
import type { Progress } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'
import { findNode } from './agent-health.ts'

const LOOK_MS = 500
/** A host tells its hardware with the first sign of life; examining many disks takes longer. */
const PATIENCE_MS = 60_000
/** What only tools know comes a little later: a deviation has to last this long. */
const LASTING_MS = 10_000

/** What the preflight says of the profile; `member` is the node if the host is one already. */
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

/** Gives a new member its profile and tells whether it is as expected. Returns the node then. */
export async function giveProfile(session: Session, name: string, profile: string): Promise<Node> {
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
  return untilCompared(name, async () => findNode(client, name), options)
}

/**
 * Waits, for a minute at most, until the host was compared with its profile, and tells the result.
 * A deviation is a warning: the host is a member all the same.
 */
export async function untilCompared(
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
