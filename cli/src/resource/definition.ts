/**
 * The types that define a resource's CLI command: its display, and its overrides of the generic
 * subcommands.
 */
import type { MessageOf, ResourceName } from '@keelson/shared/contract'
import type { UnaryMethod } from '@keelson/shared/grpc'
import type { Client } from '../client/index.ts'
import type { Description, View } from '../output/index.ts'
import type { Flags, Session } from '../verb/index.ts'
import type { Kind } from './kind.ts'

/** Values of flags that a definition adds, by name. */
export type Values = Readonly<Record<string, unknown>>

/** A resource of the API on the command line. Whatever is left out is as with all others. */
export interface Resource<R extends ResourceName, T = MessageOf<R>> {
  /** Message and service of the API. */
  readonly resource: R
  readonly kind: Kind<T>
  /** What people call many of them, if that is longer: "storage classes". */
  readonly title?: string
  /** Name of one in examples. */
  readonly example: string
  readonly address?: Address
  /** Whether names are scoped to tenants. Its verbs then take `--tenant`. */
  readonly isTenantOwned?: true
  readonly list?: ListOverrides<T>
  readonly show?: ShowOverrides<T>
  readonly remove?: DeleteOverrides
  /** Waits until the nodes have created the resource, or it is deleted; returns its last state. */
  readonly wait?: (session: Session, item: T, goal: 'ready' | 'gone') => Promise<T>
  /** The states of `wait --for`, if it has its own: the default first, and "deleted" last. */
  readonly states?: Readonly<Record<string, (session: Session, item: T) => Promise<T>>>
  /** Absent: it is made and changed by its verbs alone. */
  readonly manifest?: ManifestHandling
  /** Changes labels where that is more than labels. */
  readonly label?: (client: Client, name: string, changes: LabelChanges) => Promise<View>
}

/** Labels to set and to remove. */
export interface LabelChanges {
  readonly setLabels: Readonly<Record<string, string>>
  readonly removeLabels: readonly string[]
  readonly dryRun: boolean
}

/** How one is named in requests, when that takes more than a name. */
export interface Address {
  readonly flags: Flags
  request(name: string, values: Values): { readonly name: string }
}

/** Additions to the generic `list`. */
export interface ListOverrides<T> {
  /** Flags that are fields of the request; all take text. */
  readonly filters?: Flags
  /** Request fields by flag, where their names differ. */
  readonly fields?: Readonly<Record<string, string>>
  readonly examples?: readonly string[]
  /** Warnings about an item, printed after the list. */
  warningsOf?(item: T): readonly string[]
  /**
   * More rows, which are parts of other resources and have no name or labels. Only an unfiltered
   * table has them: scripts and `apply` take the items of other formats for resources.
   */
  embedded?(session: Session, filter: Values): Promise<readonly T[]>
}

/** Additions to the generic `show`. */
export interface ShowOverrides<T> {
  readonly summary?: string
  readonly examples?: readonly string[]
  /** Asks for more than the record says, and returns what shows all of it to people. */
  describe?(session: Session, item: T): Promise<(to: Description, nowMs: number) => void>
}

/** Additions to the generic `delete`. */
export interface DeleteOverrides {
  readonly summary?: string
  readonly description?: string
  /** Another word for the verb. */
  readonly alias?: string
  /** Flags that are fields of the request. */
  readonly flags?: Flags
  readonly examples?: readonly string[]
  /** Raises INVALID_ARGUMENT for flags that do not go together. */
  check?(values: Values): void
  /** Whether the deletion is complete with the response, without the usual wait for nodes. */
  isGone?(values: Values): boolean
  /** The outcome with what else went. */
  // biome-ignore lint/suspicious/noExplicitAny: each resource has an answer of its own.
  view?(outcome: View, answer: any, values: Values): View
}

/** How a manifest creates and updates the resource. */
export interface ManifestHandling {
  /** Command that makes one; a file cannot. */
  readonly madeBy?: string
  /** The call that creates one, if that is not the Create method with the spec. */
  create?(name: string, spec: Values, written: Values): ManifestCall | undefined
  /** The spec as written, with the defaults that depend on the cluster. `stored` may be empty. */
  complete?(session: Session, written: Values, stored: Values): Promise<Values>
  /** The spec for `export`, with explicit values where an omitted field would get a default. */
  exported?(spec: Values): Values
  /** The resources for `export`, updated with what other resources have become. */
  current?(session: Session, items: readonly object[]): Promise<readonly object[]>
  /** Fields that the API requires and a manifest may leave out. */
  readonly defaults?: Values
  /** A warning about what creating one from this spec does not reproduce. */
  caveat?(spec: Values): string | undefined
  /** Whether the coordinator manages the resource of that name; manifests skip it. */
  isInternal?(name: string): boolean
  /**
   * How a whole spec is replaced: "completed" if the coordinator fills in what a file leaves open,
   * "as-written" if it does not. Absent: it is not.
   */
  readonly spec?: 'completed' | 'as-written'
  /** Fields of the spec that a method of their own changes. */
  readonly changes?: Readonly<Record<string, FieldChange>>
  /** Subjects and specs of the resources that are created with it, such as "volume/web-root". */
  makes?(name: string, spec: Values): readonly (readonly [string, Values])[]
  /** Spec fields that are not desired state. A manifest may contain them, to no effect. */
  ignores?(spec: Values): readonly string[]
  /** Commands that change other fields of the spec. */
  readonly verbs?: Readonly<Record<string, string>>
}

/** The call that changes one field of the spec; values are proto3 JSON. */
export type FieldChange = (name: string, value: unknown, before: unknown) => ManifestCall

/** An API call that applies part of a manifest. */
export interface ManifestCall {
  // biome-ignore lint/suspicious/noExplicitAny: each method has its own messages.
  readonly method: UnaryMethod<any, any>
  /** In proto3 JSON. */
  readonly request: Values
  /** Waits for the volume or snapshot that the call needs, if this run creates or changes it. */
  prepare?(session: Session): Promise<unknown>
  /** Waits until nodes have carried out the call; `item` is the resource in its response. */
  settle?(session: Session, item: unknown): Promise<unknown>
}

/** Any definition, for those who treat all alike. */
// biome-ignore lint/suspicious/noExplicitAny: each has messages of its own.
export type AnyResource = Resource<any, any>
