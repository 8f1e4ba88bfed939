/**
 * Holds the apps that a caller may see in a table, so that they can be listed like stored records.
 */
import { AppServiceService, ListAppsRequest } from '@keelson/shared/api'
import { appCodec } from '@keelson/shared/codec'
import type { CallContext } from '@keelson/shared/grpc'
import type { App } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { createTable, type ReadonlyTable } from '../../state/index.ts'
import { tenantOf } from '../tenancy/index.ts'
import type { Term } from '../term.ts'
import { forwardToLayer } from './forward.ts'

/** Apps by "tenant-shop/Postgres/db". */
export interface AppList {
  read(term: Term, context: CallContext): Promise<ReadonlyTable<App>>
  /** Something was changed: what is known is old. */
  forget(): void
}

interface Told {
  readonly at: number
  readonly apps: Promise<ReadonlyTable<App>>
}

/** A console asks several questions about one list at once. */
const FRESH_MS = 1_000

/** Creates an empty list. */
export function createAppList(clock: Clock): AppList {
  /** By tenant; results from another term are ignored. */
  let known: { readonly layers: Term['layers']; readonly by: Map<string, Told> } | undefined
  return {
    read(term, context) {
      if (known?.layers !== term.layers) known = { layers: term.layers, by: new Map() }

      const { by } = known
      const tenant = tenantOf(context) ?? ''
      const before = by.get(tenant)
      if (before && clock.now() - before.at < FRESH_MS) return before.apps

      const told = { at: clock.now(), apps: readAllApps(term, context) }
      by.set(tenant, told)
      told.apps.catch(() => by.delete(tenant))
      return told.apps
    },
    forget() {
      known = undefined
    },
  }
}

/** Fetches page by page, because a message holds only a few thousand apps. */
export async function readAllApps(term: Term, context: CallContext): Promise<ReadonlyTable<App>> {
  const table = createTable<App>()
  let pageToken = ''

  do {
    const request = ListAppsRequest.fromPartial({ pageToken })
    const page = await forwardToLayer(term, AppServiceService.listApps, request, context)
    for (const app of page.apps.map((one) => appCodec.read(one, 'app'))) {
      const { kind = '', namespace = '' } = app.meta.kubernetes ?? {}
      table.set(`${namespace}/${kind}/${app.meta.name}`, app)
    }

    pageToken = page.nextPageToken
  } while (pageToken !== '')

  return table
}
