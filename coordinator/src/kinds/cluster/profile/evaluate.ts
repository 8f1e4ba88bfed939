/** Checks nodes against their hardware profiles, and derives the resources allocatable to VMs. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import {
  BLOCKED,
  CONFORMANT,
  type Condition,
  describeHealth,
  type HardwareSection,
  type HealthFacts,
  isFailing,
  memoryPart,
  type Node,
  type NodeReserve,
  type NodeResources,
  parseSize,
  SOUND_CONDITION,
  sameData,
  setCondition,
} from '@keelson/shared/model'
import {
  findProfileDeviations,
  type ResolvedProfile,
  resolveProfile,
} from '@keelson/shared/profiles'
import { type Change, createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'

/** Maximum deviations in one message; `profile explain` lists all. */
const TOLD = 5

/** Updates the nodes' conformance, with an event for each change. */
export function decideJudgeHardware(
  state: StateView,
  { nodes, stamp }: CommandOf<'JudgeHardware'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of nodes) {
    const node = state.nodes.get(name)
    const next = node && judged(state, node, stamp.now)
    if (!next || next === node) continue

    draft.put('node', name, next)
    tell(draft, [node, next], CONFORMANT, ['HardwareDeviates', 'HardwareConforms'])
    tell(draft, [node, next], SOUND_CONDITION, ['NodeUnsound', 'NodeSound'])
  }

  return draft.decision({ name: '' })
}

/** An event if a condition says something else now; `reasons` are those of False and of True. */
function tell(
  draft: Draft,
  [before, after]: readonly [Node, Node],
  type: string,
  reasons: readonly [string, string],
): void {
  const [old, now] = [before, after].map((node) => conditionOf(node, type))
  if (!now || now.message === old?.message) return

  const subject = `node/${after.meta.name}`
  if (now.status === 'False') draft.event('Warning', reasons[0], subject, now.message)
  if (now.status === 'True') draft.event('Normal', reasons[1], subject, now.message)
}

/** Whether the node's condition differs from a fresh check. */
export function isConformanceStale(state: StateView, name: string): boolean {
  const node = state.nodes.get(name)
  return node !== undefined && judged(state, node, 0) !== node
}

/** Nodes that a change may have made more or less conformant; all of them for a profile. */
export function nodesToRecheck(state: StateView, { id, kind }: Change): readonly string[] {
  if (kind === 'hardwareProfile') return state.nodes.sortedIds()
  if (kind === 'inventory') return [id.slice(0, id.indexOf('/'))]
  return kind === 'node' ? [id] : []
}

function conditionOf({ status }: Node, wanted: string): Condition | undefined {
  return status.conditions.find(({ type }) => type === wanted)
}

/** The node record to store; the same object if nothing changes. */
function judged(state: StateView, node: Node, now: number): Node {
  return compared(state, withSoundness(state, node, now), now)
}

/** Adds the health of the memory modules; a node that never had a fault lacks this condition. */
function withSoundness(state: StateView, node: Node, now: number): Node {
  const { conditions } = node.status
  const health = state.inventory.get(`${node.meta.name}/health`)?.facts as HealthFacts | undefined
  const failing = (health?.memoryModules ?? []).filter(isFailing)
  const isKnown = conditions.some(({ type }) => type === SOUND_CONDITION)
  if (!health || (failing.length === 0 && !isKnown)) return node

  const told = failing.map((part) => `${memoryPart(part.id)} is ${describeHealth(part)}`)
  const found =
    failing.length === 0
      ? ({ status: 'True', reason: 'MemorySound', message: 'its memory is healthy' } as const)
      : ({ status: 'False', reason: 'MemoryFailing', message: told.join('; ') } as const)

  const next = setCondition(conditions, { type: SOUND_CONDITION, ...found }, now)
  return next === conditions ? node : { ...node, status: { ...node.status, conditions: next } }
}

/** With what its profile says of it. */
function compared(state: StateView, node: Node, now: number): Node {
  const { allocatable: before, conditions, ...status } = node.status
  const { profile: name } = node.spec
  if (name === '') {
    if (!conditionOf(node, CONFORMANT) && !before) return node

    const others = conditions.filter(({ type }) => type !== CONFORMANT)
    return { ...node, status: { ...status, conditions: others } }
  }

  const sections = state.inventory
    .idsWithPrefix(`${node.meta.name}/`)
    .map((id) => state.inventory.get(id)!)

  const profile = resolved(state, name)
  const found =
    profile instanceof KeelsonError ? unknown(errorChain(profile)) : verdict(profile, sections)

  const reserve = profile instanceof KeelsonError ? undefined : profile.spec.reserve
  const allocatable = reserve && leftFor(node, reserve, sections)
  const next = setCondition(conditions, { type: CONFORMANT, ...found }, now)
  if (next === conditions && sameData(allocatable, before)) return node
  return {
    ...node,
    status: { ...status, conditions: next, ...(allocatable && { allocatable }) },
  }
}

function resolved(state: StateView, name: string): ResolvedProfile | KeelsonError {
  try {
    return resolveProfile(name, (one) => state.hardwareProfiles.get(one)?.spec)
  } catch (error) {
    if (error instanceof KeelsonError) return error
    throw error
  }
}

type Verdict = Pick<Condition, 'status' | 'reason' | 'message'>

function unknown(message: string): Verdict {
  return { status: 'Unknown', reason: 'NotJudged', message }
}

function verdict(profile: ResolvedProfile, sections: readonly HardwareSection[]): Verdict {
  const { name } = profile
  if (sections.length === 0) return unknown('the node has not reported its hardware yet')

  const deviations = findProfileDeviations(profile, sections).filter(
    ({ severity }) => severity !== 'info',
  )
  if (deviations.length === 0) {
    return { status: 'True', reason: 'AsDeclared', message: `conforms to profile ${name}` }
  }

  const told = deviations
    .slice(0, TOLD)
    .map(({ actual, expected, fact }) => `${fact} is ${actual}, expected ${expected}`)

  const more = deviations.length - told.length
  if (more > 0) told.push(`and ${more} more`)

  const isBlocked = deviations.some(({ severity }) => severity === 'block')
  return {
    status: 'False',
    reason: isBlocked ? BLOCKED : 'Deviates',
    message: `not compliant with profile ${name}: ${told.join('; ')}`,
  }
}

/** The capacity left for VMs; reserved huge pages are counted separately. */
function leftFor(
  { status: { capacity } }: Node,
  { cpus, memory }: NodeReserve,
  sections: readonly HardwareSection[],
): NodeResources | undefined {
  if (!capacity) return undefined

  const section = sections.find(({ name }) => name === 'memory')
  const pages = section?.name === 'memory' ? (section.facts?.hugePages ?? []) : []
  const pagedBytes = pages.reduce((sum, { pageBytes, total }) => sum + pageBytes * total, 0)
  return {
    cpuMillis: Math.max(0, capacity.cpuMillis - cpus * 1000),
    memoryBytes: Math.max(0, capacity.memoryBytes - parseSize(memory) - pagedBytes),
    storageBytes: 0,
  }
}
