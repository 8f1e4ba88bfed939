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
const MAX_LISTED = 5

/**
 * Checks the given nodes against their hardware profiles, and checks their memory health. Stores
 * the resulting node conditions, and emits an event for each condition that has changed.
 */
export function decideJudgeHardware(
  state: StateView,
  { nodes, stamp }: CommandOf<'JudgeHardware'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of nodes) {
    const node = state.nodes.get(name)
    const next = node && evaluateNode(state, node, stamp.now)
    if (!next || next === node) continue

    draft.put('node', name, next)
    emitConditionEvent(draft, [node, next], CONFORMANT, ['HardwareDeviates', 'HardwareConforms'])
    emitConditionEvent(draft, [node, next], SOUND_CONDITION, ['NodeUnsound', 'NodeSound'])
  }

  return draft.decision({ name: '' })
}

/**
 * Emits an event if the message of the node's condition `type` differs between `before` and
 * `after`: a warning if the condition is now False, and a normal event if it is True.
 */
function emitConditionEvent(
  draft: Draft,
  [before, after]: readonly [Node, Node],
  type: string,
  [reasonIfFalse, reasonIfTrue]: readonly [string, string],
): void {
  const previous = conditionOf(before, type)
  const current = conditionOf(after, type)
  if (!current || current.message === previous?.message) return

  const subject = `node/${after.meta.name}`
  if (current.status === 'False') draft.event('Warning', reasonIfFalse, subject, current.message)
  if (current.status === 'True') draft.event('Normal', reasonIfTrue, subject, current.message)
}

/** Whether checking the node's hardware again would change its record. */
export function isConformanceStale(state: StateView, name: string): boolean {
  const node = state.nodes.get(name)

  // The time is only used to stamp changed conditions, and the result is discarded, so 0 will do.
  return node !== undefined && evaluateNode(state, node, 0) !== node
}

/** The nodes whose conformance a change may affect. A change to any profile affects all nodes. */
export function nodesToRecheck(state: StateView, { id, kind }: Change): readonly string[] {
  if (kind === 'hardwareProfile') return state.nodes.sortedIds()

  // The ID of an inventory record is "NODE/SECTION".
  if (kind === 'inventory') return [id.slice(0, id.indexOf('/'))]
  return kind === 'node' ? [id] : []
}

function conditionOf({ status }: Node, wanted: string): Condition | undefined {
  return status.conditions.find(({ type }) => type === wanted)
}

/** Re-evaluates a node's memory health and conformance; the same object if nothing changes. */
function evaluateNode(state: StateView, node: Node, now: number): Node {
  return withConformance(state, withMemoryHealth(state, node, now), now)
}

/**
 * Returns the node with its Sound condition set from the reported health of its memory modules, or
 * the same object if nothing changes. The condition is first added when a module fails.
 */
function withMemoryHealth(state: StateView, node: Node, now: number): Node {
  const { conditions } = node.status
  const health = state.inventory.get(`${node.meta.name}/health`)?.facts as HealthFacts | undefined
  const failing = (health?.memoryModules ?? []).filter(isFailing)
  const hasCondition = conditions.some(({ type }) => type === SOUND_CONDITION)
  if (!health || (failing.length === 0 && !hasCondition)) return node

  const descriptions = failing.map((part) => `${memoryPart(part.id)} is ${describeHealth(part)}`)
  const verdict =
    failing.length === 0
      ? ({ status: 'True', reason: 'MemorySound', message: 'its memory is healthy' } as const)
      : ({ status: 'False', reason: 'MemoryFailing', message: descriptions.join('; ') } as const)

  const next = setCondition(conditions, { type: SOUND_CONDITION, ...verdict }, now)
  return next === conditions ? node : { ...node, status: { ...node.status, conditions: next } }
}

/**
 * Returns the node with its Conformant condition and allocatable resources derived from its
 * hardware profile. Both are removed if the node has no profile. Returns the same object if nothing
 * changes.
 */
function withConformance(state: StateView, node: Node, now: number): Node {
  const { allocatable: previousAllocatable, conditions, ...status } = node.status
  const { profile: profileName } = node.spec
  if (profileName === '') {
    if (!conditionOf(node, CONFORMANT) && !previousAllocatable) return node

    const others = conditions.filter(({ type }) => type !== CONFORMANT)
    return { ...node, status: { ...status, conditions: others } }
  }

  const sections = state.inventory
    .idsWithPrefix(`${node.meta.name}/`)
    .map((id) => state.inventory.get(id)!)

  const profile = tryResolveProfile(state, profileName)
  const verdict =
    profile instanceof KeelsonError
      ? unknownVerdict(errorChain(profile))
      : checkConformance(profile, sections)

  const reserve = profile instanceof KeelsonError ? undefined : profile.spec.reserve
  const allocatable = reserve && allocatableResources(node, reserve, sections)
  const nextConditions = setCondition(conditions, { type: CONFORMANT, ...verdict }, now)
  if (nextConditions === conditions && sameData(allocatable, previousAllocatable)) return node

  return {
    ...node,
    status: { ...status, conditions: nextConditions, ...(allocatable && { allocatable }) },
  }
}

function tryResolveProfile(state: StateView, name: string): ResolvedProfile | KeelsonError {
  try {
    return resolveProfile(name, (other) => state.hardwareProfiles.get(other)?.spec)
  } catch (error) {
    if (error instanceof KeelsonError) return error
    throw error
  }
}

type Verdict = Pick<Condition, 'status' | 'reason' | 'message'>

function unknownVerdict(message: string): Verdict {
  return { status: 'Unknown', reason: 'NotJudged', message }
}

/**
 * Compares a node's hardware inventory with a profile, and returns the content of its Conformant
 * condition. Deviations of severity "info" are ignored.
 */
function checkConformance(profile: ResolvedProfile, sections: readonly HardwareSection[]): Verdict {
  const { name } = profile
  if (sections.length === 0) return unknownVerdict('the node has not reported its hardware yet')

  const deviations = findProfileDeviations(profile, sections).filter(
    ({ severity }) => severity !== 'info',
  )
  if (deviations.length === 0) {
    return { status: 'True', reason: 'AsDeclared', message: `conforms to profile ${name}` }
  }

  const descriptions = deviations
    .slice(0, MAX_LISTED)
    .map(({ actual, expected, fact }) => `${fact} is ${actual}, expected ${expected}`)

  const more = deviations.length - descriptions.length
  if (more > 0) descriptions.push(`and ${more} more`)

  const isBlocked = deviations.some(({ severity }) => severity === 'block')
  return {
    status: 'False',
    reason: isBlocked ? BLOCKED : 'Deviates',
    message: `not compliant with profile ${name}: ${descriptions.join('; ')}`,
  }
}

/**
 * The CPU and memory available to VMs: the node's capacity minus the profile's reserve for the
 * host. Memory in huge pages is subtracted too, because it is accounted for separately.
 */
function allocatableResources(
  { status: { capacity } }: Node,
  { cpus, memory }: NodeReserve,
  sections: readonly HardwareSection[],
): NodeResources | undefined {
  if (!capacity) return undefined

  const section = sections.find(({ name }) => name === 'memory')

  // The name is tested again only to narrow the type of `facts`.
  const pages = section?.name === 'memory' ? (section.facts?.hugePages ?? []) : []
  const hugePageBytes = pages.reduce((sum, { pageBytes, total }) => sum + pageBytes * total, 0)
  return {
    cpuMillis: Math.max(0, capacity.cpuMillis - cpus * 1000),
    memoryBytes: Math.max(0, capacity.memoryBytes - parseSize(memory) - hugePageBytes),
    storageBytes: 0,
  }
}
