/** Actions on managed apps. Each is first tried as a dry run on the Kubernetes API server. */

import { type App, type AppKind, namespaceOfTenant } from '@keelson/shared/model'
import { applyApp, deleteApp } from '@keelson/shared/web'
import { countWithNoun } from '../format.ts'
import type { Action } from './action.ts'
import { applyFormToSpec, fieldsOfSchema } from './app-form.ts'
import { sameResource, sameSpec } from './preconditions.ts'

/** How an app is called in requests. */
export function appRequestFields({ meta }: Pick<App, 'meta'>) {
  const { kind = '', name = meta.name, namespace = '' } = meta.kubernetes ?? {}
  return { kind, name, namespace }
}

const taken = (what: string, warnings: readonly string[]) =>
  warnings.length === 0
    ? `Kubernetes accepts ${what}`
    : `Kubernetes accepts ${what} with warnings: ${warnings.join('; ')}`

/** The action that creates an app; its subject is the app kind. */
export function createAppAction(
  kind: AppKind,
  tenant: string,
): Action<{ readonly meta: { name: string } }> {
  const schema = JSON.parse(kind.schema)
  return {
    title: 'Create',
    done: 'is created',
    method: 'ApplyApp',
    fieldsOf: () => [
      { name: '/name', label: 'Name', kind: 'text', required: true },
      { name: '/tenant', label: 'Tenant', kind: 'tenant', initial: tenant },
      ...fieldsOfSchema(schema),
    ],
    makes: ({ '/name': name, '/tenant': owner = '' }) =>
      `app/${namespaceOfTenant(owner)}/${kind.kind}/${name}`,
    async run(_, values, { send }) {
      const { '/name': name = '', '/tenant': owner = '' } = values
      const spec = JSON.stringify(applyFormToSpec(schema, {}, values))
      const namespace = namespaceOfTenant(owner)
      const order = {
        kind: kind.kind,
        name,
        namespace,
        spec,
        expectedUid: '',
        expectedGeneration: 0,
      }

      return taken(`${kind.kind} ${name}`, (await send(applyApp, order)).warnings)
    },
  }
}

/** Changes an app that was read with its spec. */
export function editAppAction(kind: AppKind): Action<App> {
  const schema = JSON.parse(kind.schema)
  return {
    title: 'Change',
    done: 'is changed',
    method: 'ApplyApp',
    isForOne: true,
    fieldsOf: ([app]) => fieldsOfSchema(schema, JSON.parse(app?.spec || '{}')),
    // The spec may contain passwords, so it is not an argument.
    async run(app, values, { send }) {
      const spec = JSON.stringify(applyFormToSpec(schema, JSON.parse(app.spec), values))
      const change = { ...appRequestFields(app), spec, ...sameSpec(app.meta) }
      return taken(app.meta.name, (await send(applyApp, change)).warnings)
    },
  }
}

/** Deletes apps with their disks. */
export const DELETE_APP: Action<App> = {
  title: 'Delete',
  done: 'is deleted',
  method: 'DeleteApp',
  loses: true,
  async run(row, _, { send }) {
    const { app } = await send(deleteApp, {
      ...appRequestFields(row),
      ...sameResource(row.meta),
    })

    const { objects, storage } = app?.status ?? { objects: [], storage: '' }
    const disks = storage === '' ? 'its disks' : `its disks (${storage})`
    const goes = `${disks} and all data, its passwords and ${countWithNoun(objects.length, 'object')}`
    const stays = 'external backups, and volumes whose storage class retains them'
    return `Deleting ${row.meta.name} removes ${goes}. Kept: ${stays}.`
  },
}
