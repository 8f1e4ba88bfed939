/** A list page with a detail panel, built from a short description of the resource. */
import type { Method } from '@keelson/shared/web'
import type { ComponentChildren, ComponentType, JSX } from 'preact'
import { ActionButtons, type Managed } from '../../actions/index.ts'
import { Facts, type ListColumn, QueryView, State } from '../../components/index.ts'
import { type PagedListResponse, useEvents, useQuery } from '../../data/index.ts'
import type { HashRoute } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { Detail } from './detail.tsx'
import { History } from './history.tsx'
import type { ListDefinition } from './kind.ts'
import { ResourceListPage } from './list-page.tsx'

/** A list column that is also a fact in the detail panel. `by` is the field to sort by. */
export type Property<Row> = readonly [
  title: string,
  value: (row: Row) => ComponentChildren,
  by?: string,
]

/** Describes a resource's page. */
export interface Resource<Row extends Managed, Listed extends PagedListResponse, Got>
  extends Pick<
    ListDefinition<Row, Listed, undefined>,
    'page' | 'title' | 'noun' | 'command' | 'source' | 'actions' | 'create' | 'about'
  > {
  readonly get: Method<{ readonly name?: string }, Got>
  readonly rowOf: (response: Got) => Row | undefined
  /** The Get request, if it takes more than the name. */
  readonly requestOf?: (name: string) => { readonly name: string }
  readonly stateOf?: (row: Row) => StatusLabel
  /** Shown after the state and the name. */
  readonly properties: readonly Property<Row>[]
  /** Filter terms with their fields, such as `{ tenant: 'meta.tenant' }`. */
  readonly filters?: Readonly<Record<string, string>>
  readonly orderBy?: string
  /** Further sections of the detail panel. */
  readonly sections?: ComponentType<{ readonly of: Row }>
}

/** The owner of a resource. */
export const TENANT_PROPERTY: Property<Managed> = [
  'Tenant',
  ({ meta }) => meta.tenant ?? 'administrator',
  'meta.tenant',
]

export function resourcePage<Row extends Managed, Listed extends PagedListResponse, Got>(
  resource: Resource<Row, Listed, Got>,
): ComponentType<HashRoute> {
  const { filters = {}, orderBy = 'meta.name', properties, stateOf } = resource
  const columns: ListColumn<Row>[] = [
    {
      title: 'Name',
      width: 'minmax(150px, 1.2fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: ({ meta }) => meta.name,
    },
    ...properties.map(([title, cell, by]) => ({
      title,
      cell,
      width: 'minmax(90px, 1fr)',
      ...(by && { by }),
    })),
  ]
  if (stateOf) {
    columns.unshift({ title: 'State', width: '128px', cell: (row) => <Status of={stateOf(row)} /> })
  }

  const kind: ListDefinition<Row, Listed, undefined> = {
    ...resource,
    columns,
    orderBy,
    grammar: { is: {}, fields: filters, ...(filters.ip && { addresses: { ip: filters.ip } }) },
    placeholder: ['Filter: name', ...Object.keys(filters).map((term) => `${term}:…`)].join(', '),
    narrowCount: 4,
    useNotes: () => undefined,
    sumOf: () => '',
    detail: ({ name }) => <ResourceDetail of={resource} name={name} />,
    picked: new Map(),
  }

  return (address: HashRoute) => <ResourceListPage of={kind} {...address} />
}

export function Status({ of: [tone, word] }: { readonly of: StatusLabel }): JSX.Element {
  return <State tone={tone}>{word}</State>
}

function ResourceDetail<Row extends Managed, Listed extends PagedListResponse, Got>({
  name,
  of: resource,
}: {
  readonly name: string
  readonly of: Resource<Row, Listed, Got>
}): JSX.Element {
  const { actions, noun, properties, sections: Sections } = resource
  const answer = useQuery(resource.get, resource.requestOf?.(name) ?? { name }, {
    on: resource.source.on,
  })

  const row = answer.value && resource.rowOf(answer.value)

  return (
    <Detail page={resource.page} name={name} said={row && resource.stateOf?.(row)}>
      <QueryView of={answer} noun={noun}>
        {() =>
          row && (
            <>
              <ActionButtons actions={actions} rows={[row]} noun={noun} small />
              <Facts of={properties.map(([title, value]) => [title, value(row)])} />
              {Sections && <Sections of={row} />}
            </>
          )
        }
      </QueryView>
      <History of={useEvents(8, `${resource.command}/${name}`)} />
    </Detail>
  )
}
