/** How things on hosts are created, changed and deleted. */
import { KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import type { RecordTypes, StateView } from '../../state/index.ts'
import type { Labels, Stamp } from './command.ts'
import { createDraft, type Decision } from './draft.ts'
import { type HostSide, hostSide } from './host-side.ts'
import { checkVersion, findNode, found, isThere, newMeta, stillDeleting } from './lookup.ts'
import {
  type OnHostKind,
  type OnHostRules,
  type Shelf,
  type SpecOf,
  shelfOf,
} from './node-resources.ts'

interface Creation<Spec> {
  readonly name: string
  readonly labels: Labels
  readonly spec: Spec
  readonly stamp: Stamp
}
interface Change<Spec> {
  readonly name: string
  readonly spec: Spec
  readonly expectedResourceVersion: number
  readonly stamp: Stamp
}
interface Deletion {
  readonly name: string
  readonly node: string
  readonly stamp: Stamp
}

/** What is made of the rules of a kind. */
export interface OnHosts<K extends OnHostKind> {
  create(state: StateView, command: Creation<SpecOf<K>>): Decision
  update(state: StateView, command: Change<SpecOf<K>>): Decision
  remove(state: StateView, command: Deletion): Decision
  /** Id of the one that is meant; a name alone will do where only one host has it. */
  find(state: StateView, name: string, node: string): string
  readonly hosts: HostSide
}

/** The decisions about a kind of things on hosts. */
export function onHosts<K extends OnHostKind>(rules: OnHostRules<K>): OnHosts<K> {
  const shelf = shelfOf(rules)
  return {
    create: (state, command) => create(shelf, state, command),
    update: (state, command) => update(shelf, state, command),
    remove: (state, command) => remove(shelf, state, command),
    find: (state, name, node) => find(shelf, state, name, node),
    hosts: hostSide(shelf),
  }
}

function create<K extends OnHostKind>(
  shelf: Shelf<K>,
  state: StateView,
  { labels, name, spec, stamp }: Creation<SpecOf<K>>,
): Decision {
  const { describe, noun } = shelf.rules
  const draft = createDraft(state, stamp)
  const id = `${findNode(state, spec.node).meta.name}/${name}`
  const existing = shelf.get(state, id)
  if (existing) {
    if (existing.status.phase === 'Deleting') stillDeleting(noun, id)
    isThere<object>(noun, { ...existing, meta: { ...existing.meta, name: id } }, spec)
    return draft.decision({ name: id })
  }
  check(shelf, state, name, spec)
  const status = { phase: 'Pending', message: '' } as const
  shelf.put(draft, id, { meta: newMeta(name, labels, stamp), spec, status })
  draft.touchNode(spec.node)
  shelf.tell(draft, 'Created', id, describe(spec))
  return draft.decision({ name: id })
}

function update<K extends OnHostKind>(
  shelf: Shelf<K>,
  state: StateView,
  { expectedResourceVersion, name, spec, stamp }: Change<SpecOf<K>>,
): Decision {
  const { describe, noun } = shelf.rules
  const draft = createDraft(state, stamp)
  const id = `${spec.node}/${name}`
  const before = found(shelf.get(state, id), noun, id)
  if (before.status.phase === 'Deleting') stillDeleting(noun, id)
  checkVersion(noun, id, before.meta, expectedResourceVersion)
  if (sameData(before.spec, spec)) return draft.decision({ name: id })
  check(shelf, state, name, spec)
  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  shelf.put(draft, id, { ...before, meta, spec })
  draft.touchNode(spec.node)
  shelf.tell(draft, 'Updated', id, describe(spec))
  return draft.decision({ name: id })
}

/** Raises FAILED_PRECONDITION for what the host cannot have, or not beside what it has. */
function check<K extends OnHostKind>(
  { get, idsOn, rules }: Shelf<K>,
  state: StateView,
  name: string,
  spec: SpecOf<K>,
): void {
  const { missing, noun } = rules
  const { node } = spec
  if (!findNode(state, node).status.capabilities.includes(noun))
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${node}" cannot have a ${noun}: ${missing}`,
    )
  const others = idsOn(state, node).filter((id) => id !== `${node}/${name}`)
  rules.check?.(
    name,
    spec,
    others.map((id): RecordTypes[K] => get(state, id)!),
  )
}

function remove<K extends OnHostKind>(
  shelf: Shelf<K>,
  state: StateView,
  { name, node, stamp }: Deletion,
): Decision {
  const draft = createDraft(state, stamp)
  const id = find(shelf, state, name, node)
  const thing = found(shelf.get(state, id), shelf.rules.noun, id)
  if (thing.status.phase === 'Deleting') return draft.decision({ name: id })
  shelf.rules.checkUnused?.(state, thing.spec.node, thing.meta.name)
  const meta = { ...thing.meta, deletionRequestedAt: stamp.now }
  shelf.put(draft, id, { ...thing, meta, status: { phase: 'Deleting', message: '' } })
  draft.touchNode(thing.spec.node)
  shelf.tell(draft, 'Deleting', id, 'deletion requested')
  return draft.decision({ name: id })
}

function find<K extends OnHostKind>(
  { ids: idsOf, rules: { noun } }: Shelf<K>,
  state: StateView,
  name: string,
  node: string,
): string {
  if (name.includes('/')) return name
  if (node !== '') return `${findNode(state, node).meta.name}/${name}`
  const ids = idsOf(state).filter((id) => id.endsWith(`/${name}`))
  if (ids.length <= 1) return found(ids[0], noun, name)
  const nodes = ids.slice(0, 20).map((id) => id.slice(0, id.indexOf('/')))
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `${noun} "${name}" exists on ${ids.length} nodes; name one with --node`,
    { details: [`nodes: ${nodes.join(', ')}${ids.length > nodes.length ? ', …' : ''}`] },
  )
}
