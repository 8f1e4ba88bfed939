/** Create, edit and delete actions for resources that consist of a name and a spec. */
import { type ObjectMeta, qualifiedName } from '@keelson/shared/model'
import { callApi, type Method } from '@keelson/shared/web'
import {
  applyCommand,
  cli,
  type Field,
  nameField,
  TENANT_FIELD,
  type Values,
} from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { withEffects } from './consequences.ts'
import { sameResource, sameSpec } from './preconditions.ts'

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
  /** As in manifests, in prose and in the CLI: "LoadBalancer", "load balancer", "load-balancer". */
  readonly kind: string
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

const methodName = ({ path }: { readonly path: string }): string =>
  path.slice(path.lastIndexOf('/') + 1)

/** The "New …" action. */
export function createAction<Row extends StoredResource, Response>(
  form: ResourceForm<Row, Response>,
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
    commandOf: (_, values) =>
      applyCommand(
        form.kind,
        { name: values.name ?? '', tenant: values.tenant },
        form.specOf(values),
      ),
    async run(_, values, dryRun) {
      const { name = '', tenant } = values
      const request = { name, spec: form.specOf(values), dryRun, ...(tenant && { tenant }) }
      const response = await callApi(form.create, request)
      return withEffects(`${name}: ${form.describe(form.rowOf(response)!)}`, response)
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
    commandOf: (row, values) =>
      applyCommand(
        form.kind,
        { name: row.meta.name, tenant: row.meta.tenant },
        form.specOf(values, row),
      ),
    async run(row, values, dryRun) {
      const { name } = row.meta
      const request = { name, spec: form.specOf(values, row), dryRun, ...sameSpec(row.meta) }
      const response = await callApi(form.update, request)
      return withEffects(`${name}: ${form.describe(form.rowOf(response)!)}`, response)
    },
  }
}

/** The "Delete" action; `effectOf` describes the consequence. */
export function deleteAction<Row extends StoredResource>(
  command: string,
  method: Method<DeleteRequest, unknown>,
  effectOf: (row: Row) => string,
): Action<Row> {
  return {
    title: 'Delete',
    done: 'is deleted',
    isDestructive: true,
    method: methodName(method),
    commandOf: ({ meta }) => cli(`${command} delete`, [meta.name]),
    async run(row, _, dryRun) {
      const request = { name: row.meta.name, dryRun, ...sameResource(row.meta) }
      return withEffects(effectOf(row), await callApi(method, request))
    },
  }
}
