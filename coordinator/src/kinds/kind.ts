/**
 * The interfaces with which a module declares a resource type (kind): its pure command handlers
 * (decisions) and its API resource.
 */
import type { Codec } from '@keelson/shared/codec'
import type { MessageOf, ResourceName } from '@keelson/shared/contract'
import { type HardwareReadings, type ObjectMeta, RESOURCE_NOUNS } from '@keelson/shared/model'
import type { RecordKind, RecordTypes, StateView } from '../state/index.ts'
import type { Command, CommandOf, Decision } from './common/command.ts'
import type { ConvergenceCheck, Unchecked } from './common/convergence.ts'
import type { OnNodes } from './common/on-nodes.ts'
import type { Tenancy } from './common/tenancy.ts'

/** How commands of some types are decided. */
export type Decisions<T extends Command['type']> = {
  readonly [K in T]: (state: StateView, command: CommandOf<K>) => Decision
}

/** A resource kind, or another module that decides commands. */
export interface Kind<T extends Command['type']> {
  readonly decisions: Decisions<T>
  /** What the API lists, shows and watches; its other methods are in `api`. */
  readonly resource?: AnyResource
  /** Makes the resource tenant-owned. Without it, tenants do not see the kind. */
  readonly tenancy?: Tenancy
  /** What nodes are sent, and what their reports change. */
  readonly onNodes?: OnNodes
}

/** The same value: the compiler holds it to the commands. */
export function defineKind<T extends Command['type']>(kind: Kind<T>): Kind<T> {
  return kind
}

/** What is known of a node by its session only. */
export interface NodePresence {
  readonly connected: boolean
  readonly lastSeenAt: number
  /** When its session ended with the standby that it came by, if it did. */
  readonly cutOffAt?: number | undefined
  readonly appliedGeneration: number
  readonly readings: HardwareReadings | undefined
  /** How far its clock was ahead at the last heartbeat, while it is connected. */
  readonly clockAheadMs?: number | undefined
  /** The failed units of its timers, while it is connected. */
  readonly failedJobs?: readonly string[] | undefined
}

/** The context needed to present records in the API. */
export interface PresentationContext {
  readonly state: StateView
  /** Whether the reader has a tenant's token. */
  readonly isTenant?: boolean
  presence(node: string): NodePresence | undefined
}

/** What requests for pages and watches may name besides labels; absent or empty selects all. */
export interface ListSelection {
  readonly ancestor?: string
  readonly hideInternal?: boolean
  readonly name?: string
  readonly node?: string
  readonly subject?: string
  readonly tenant?: string
  readonly virtualMachine?: string
  readonly volume?: string
}

/** Chooses what the tenant owns that a request names. */
export function selectByTenant({ tenant = '' }: ListSelection) {
  if (tenant === '') return undefined
  return ({ meta }: { readonly meta: ObjectMeta }) => meta.tenant === tenant
}

/** Records that the API lists, shows and watches like those of any other kind. */
export interface Resource<R extends ResourceName, K extends RecordKind> {
  /** Its message in the contract; the service is called after it. */
  readonly message: R
  /** Its records in the store. */
  readonly kind: K
  readonly codec: Pick<Codec<MessageOf<R>, RecordTypes[K]>, 'fields' | 'write'>
  /** What users call one: `volume "data" does not exist`. */
  readonly noun: string
  /** Says why one is not as requested. If that lasts, it becomes a finding. */
  readonly convergence: ConvergenceCheck<RecordTypes[K]> | Unchecked
  /** Id of the record that users mean, if ids are not names. Raises NOT_FOUND. */
  find?(state: StateView, name: string, node: string): string
  /** With the sums and the presence that are derived, never stored. */
  present?(record: RecordTypes[K], sight: PresentationContext): RecordTypes[K]
  /** Fields that `present` changes; without it, any may be. */
  readonly derived?: readonly string[]
  /** What a request selects, if not all; raises NOT_FOUND for what it names and is not there. */
  selects?(
    selection: ListSelection,
    state: StateView,
  ): ((record: RecordTypes[K]) => boolean) | undefined
  /** Whether `hide_internal` leaves the record out of a list. */
  isInternal?(record: RecordTypes[K]): boolean
  /** The newest first. */
  readonly newestFirst?: true
  /** Of kinds that are a spec which only users write: creating and deleting are alike, too. */
  readonly written?: SpecInput<SpecOf<MessageOf<R>>, SpecOf<RecordTypes[K]>>
}

type SpecOf<T> = T extends { readonly spec?: infer S } ? NonNullable<S> : never

/** How a spec is read from user requests. */
export interface SpecInput<Message, Spec> {
  readonly codec: Codec<Message, Spec>
  /** Checks and completes what needs no state; raises INVALID_ARGUMENT. */
  admit(spec: Spec): Spec
  readonly creates: Command['type']
  readonly updates?: Command['type']
  readonly deletes: Command['type']
}

/** Any resource, for code that treats all alike. */
// biome-ignore lint/suspicious/noExplicitAny: each has types of its own.
export type AnyResource = Resource<any, any>

/** Adds the noun that the resource's message declares. */
export function defineResource<
  R extends ResourceName & keyof typeof RESOURCE_NOUNS,
  K extends RecordKind,
>(resource: Omit<Resource<R, K>, 'noun'>): Resource<R, K> {
  return { ...resource, noun: RESOURCE_NOUNS[resource.message] }
}
