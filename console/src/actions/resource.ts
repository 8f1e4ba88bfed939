/** Create, edit and delete actions for resources that consist of a name and a spec. */
import { type ObjectMeta, qualifiedName } from '@keelson/shared/model'
import type { Method } from '@keelson/shared/web'
import { type Field, nameField, TENANT_FIELD, type Values } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { methodName } from './requests.ts'
import { specChanges } from './spec-changes.ts'

interface NameRequest {
  readonly name?: string
  readonly dryRun?: boolean
}

interface DeleteRequest extends NameRequest {
  readonly expectedUid?: string
}

interface UpdateRequest extends DeleteRequest {
  readonly expectedGeneration?: number
}

interface StoredResource {
  readonly meta: ObjectMeta
  readonly spec: object
}

/** The form of a resource, for both creating and editing it. */
export interface ResourceForm<Row extends StoredResource, Response> {
  /** As in prose and in the CLI: "load balancer", "load-balancer". */
  readonly noun: string
  readonly command: string
  readonly isClusterWide?: true
  readonly isWide?: true
  readonly create: Method<NameRequest, Response>
  readonly update: Method<UpdateRequest, Response>
  readonly rowOf: (response: Response) => Row | undefined
  /** `current` is absent for a new resource. */
  readonly fieldsOf: (current?: Row) => readonly Field[]
  /** The whole spec, including the parts of `current` that have no field. */
  readonly specOf: (values: Values, current?: Row) => object
  /** Summarizes the result for the dry run. */
  readonly describe: (row: Row) => string
}

/** The "New …" action. `preconditionsOf` binds it to a resource that its page shows. */
export function createAction<Row extends StoredResource, Response>(
  form: ResourceForm<Row, Response>,
  preconditionsOf?: (values: Values) => object,
): Action<Managed> {
  return {
    title: `New ${form.noun}`,
    done: 'created',
    method: methodName(form.create),
    ...(form.isWide && { isWide: true }),
    fieldsOf: () => [
      nameField(form.noun),
      ...(form.isClusterWide ? [] : [TENANT_FIELD]),
      ...form.fieldsOf(),
    ],
    makes: ({ name = '', tenant }) => `${form.command}/${qualifiedName(tenant, name)}`,
    async run(_, values, { send }) {
      const { name = '', tenant } = values
      const request = { name, spec: form.specOf(values), ...(tenant && { tenant }) }
      const response = await send(form.create, { ...request, ...preconditionsOf?.(values) })
      return `${name}: ${form.describe(form.rowOf(response)!)}`
    },
  }
}

/** The "Edit" action. It refuses to overwrite a change made since the form was opened. */
export function editAction<Row extends StoredResource, Response>(
  form: ResourceForm<Row, Response>,
): Action<Row> {
  return {
    title: 'Edit',
    done: 'updated',
    method: methodName(form.update),
    isForOne: true,
    isElsewhere: true,
    ...(form.isWide && { isWide: true }),
    fieldsOf: ([row]) => form.fieldsOf(row),
    async run(row, values, { send }) {
      const { name } = row.meta
      const request = {
        name,
        ...specChanges(row.spec, form.specOf(values, row)),
        ...sameSpec(row.meta),
      }

      const response = await send(form.update, request)
      return `${name}: ${form.describe(form.rowOf(response)!)}`
    },
  }
}

/** The "Delete" action; `effectOf` describes the consequence. */
export function deleteAction<Row extends StoredResource>(
  method: Method<DeleteRequest, unknown>,
  effectOf: (row: Row) => string,
): Action<Row> {
  return {
    title: 'Delete',
    done: 'is deleted',
    isDestructive: true,
    method: methodName(method),
    async run(row, _, { send }) {
      const request = { name: row.meta.name, ...sameResource(row.meta) }
      await send(method, request)
      return effectOf(row)
    },
  }
}
