/** The type that defines the list page of a resource kind. */
import type { ComponentType } from 'preact'
import type { Action, Managed } from '../../actions/index.ts'
import type { ListColumn } from '../../components/index.ts'
import type { FilterGrammar, PagedListResponse, RowSource } from '../../data/index.ts'

/** A kind of things with a page that lists them. */
export interface ListDefinition<Row extends Managed, Listed extends PagedListResponse, Notes> {
  /** Name and title of its page. */
  readonly page: string
  readonly title: string
  /** As people and as the command line say it. */
  readonly noun: string
  readonly command: string
  readonly source: RowSource<Row, Listed>
  readonly grammar: FilterGrammar
  readonly placeholder: string
  /** Explains the resource while there is none. */
  readonly about?: string
  /** Replaces the text of the empty list. */
  readonly empty?: ComponentType
  /** What is never listed: conditions that always hold. */
  readonly where?: readonly string[]
  /** Some rows are internal, and are listed only on request. */
  readonly hasInternal?: true
  /** Stands beside the filter. */
  readonly beside?: ComponentType
  /** The default sort order, which puts resources with problems first. */
  readonly orderBy: string
  readonly columns: readonly ListColumn<Row, Notes>[]
  /** How many of them stay beside the detail. */
  readonly narrowCount: number
  readonly useNotes: (known: readonly Row[]) => Notes
  readonly actions: readonly Action<Row>[]
  /** The create action; absent if creation needs more than one form. */
  readonly create?: Action<Managed>
  /** What all that are picked come to, such as their size. */
  readonly sumOf: (rows: readonly Row[]) => string
  /** Absent if the resource has a page of its own. */
  readonly detail?: ComponentType<{ readonly name: string }>
  /** Picked for an action on many; kept while the page is left and come back to. */
  readonly picked: Map<string, Row>
}
