/**
 * Things that one host has and keeps: its agent makes them, says how they fare, and takes them
 * away. Their ids are "host/name", so that those of a host stand together.
 */
import type { ObjectMeta } from '@keelson/shared/model'
import type { ReadonlyTable, RecordKind, RecordTypes, StateView } from '../../state/index.ts'
import type { Draft } from './draft.ts'

/** How something on a host fares. */
export interface OnHostStatus {
  readonly phase: 'Pending' | 'Ready' | 'Failed' | 'Deleting'
  /** Why it is not as wanted, or what it lacks. */
  readonly message: string
}

/** Something on a host. */
export interface OnHost<Spec extends { readonly node: string }> {
  readonly meta: ObjectMeta
  readonly spec: Spec
  readonly status: OnHostStatus
}

/** Kinds of things on hosts. */
export type OnHostKind = {
  [K in RecordKind]: RecordTypes[K] extends OnHost<{ readonly node: string }> ? K : never
}[RecordKind]
/** What is wanted of one of them. */
export type SpecOf<K extends OnHostKind> = RecordTypes[K]['spec']

/** What tells a kind of things on hosts from the others. */
export interface OnHostRules<K extends OnHostKind> {
  /** In the store. */
  readonly kind: K
  /** For users and in documents of hosts. Agents that can make such things name it. */
  readonly noun: string
  /** Why a host cannot have one, if its agent does not name the kind. */
  readonly missing: string
  /** For people: "with eth1". */
  describe(spec: SpecOf<K>): string
  /** What the host is told besides. */
  item(thing: RecordTypes[K]): object
  /** Raises FAILED_PRECONDITION for what cannot stand beside the others of the host. */
  check?(name: string, spec: SpecOf<K>, others: readonly RecordTypes[K][]): void
  /** Raises FAILED_PRECONDITION if it is in use and cannot be deleted. */
  checkUnused?(state: StateView, node: string, name: string): void
}

/** The records of such a kind, as they are read and written here. */
export interface Shelf<K extends OnHostKind> {
  readonly rules: OnHostRules<K>
  get(state: StateView, id: string): RecordTypes[K] | undefined
  /** Ids of all, in order of host and name. */
  ids(state: StateView): readonly string[]
  /** Ids of those on a host. */
  idsOn(state: StateView, node: string): readonly string[]
  put(draft: Draft, id: string, thing: OnHost<SpecOf<K>>): void
  /** Says that one was "Created", for instance. */
  tell(draft: Draft, what: string, id: string, message: string): void
}

/** Gives access to the records of a kind. */
export function shelfOf<K extends OnHostKind>(rules: OnHostRules<K>): Shelf<K> {
  const { kind, noun } = rules
  const event = `${noun.charAt(0).toUpperCase()}${noun.slice(1)}`
  const tableOf = (state: StateView) => state.table(kind) as ReadonlyTable<RecordTypes[K]>
  return {
    rules,
    get: (state, id) => tableOf(state).get(id),
    ids: (state) => tableOf(state).sortedIds(),
    idsOn: (state, node) => tableOf(state).idsWithPrefix(`${node}/`),
    put: (draft, id, thing) => draft.put(kind, id, thing as RecordTypes[K]),
    tell: (draft, what, id, message) =>
      draft.event(
        what === 'Failed' ? 'Warning' : 'Normal',
        `${event}${what}`,
        `${noun}/${id}`,
        message,
      ),
  }
}
