/**
 * `keelson app list` and `show`: the app instances that Kubernetes reports through the coordinator.
 */
import { AppServiceService, GetAppResponse, ListAppsResponse } from '@keelson/shared/api'
import { listEvery } from '../../client/index.ts'
import { detailView, listJson, listView } from '../../resource/index.ts'
import { defineVerb, listingFlags, text, toggle } from '../../verb/index.ts'
import { appKind } from './kind.ts'
import { appArgument, parseAppReference } from './reference.ts'

const { match, selector, where } = listingFlags

/** `app list`. */
export const list = defineVerb({
  name: 'list',
  aliases: ['ls'],
  summary: 'list managed apps, unhealthy ones first',
  description:
    'TESTS says whether Keelson tests the kind with its real operator and servers (Tested), in part (Simulated), or not at all (Untested).',
  flags: {
    match,
    selector,
    where,
    sortBy: text(
      'field',
      'sort by a field such as meta.name; prefix it with "-" for descending order',
    ),
  },
  examples: [
    'app list',
    'app list --where meta.tenant=shop',
    'app list --where status.phase!=Ready -o json',
  ],
  async run({ flags, session }) {
    const client = await session.client()
    const asked = {
      labelSelector: flags.selector ?? '',
      nameFilter: flags.match ?? '',
      where: [...flags.where],
      orderBy: flags.sortBy ?? '-status.phase',
    }

    const { listApps } = AppServiceService
    const apps = await listEvery(client, listApps, asked, (page) => page.apps)

    const json = ListAppsResponse.toJSON(ListAppsResponse.fromPartial({ apps }))
    await session.print(listView(appKind, apps, listJson('apps', json)))
    if (apps.length === 0) session.progress.note('no apps')
  },
})

/** `app show`. */
export const show = defineVerb({
  name: 'show',
  summary: "show an app's status and endpoints",
  args: { app: appArgument },
  flags: { spec: toggle("include the app's spec, which may contain passwords") },
  examples: ['app show tenant-shop/Postgres/db', 'app show tenant-shop/Postgres/db --spec'],
  async run({ args, flags, session }) {
    const reference = parseAppReference(args.app)
    const client = await session.client()
    const asked = { ...reference, withSpec: flags.spec }
    const response = await client.call(AppServiceService.getApp, asked)
    if (response.app) {
      await session.print(detailView(appKind, response.app, GetAppResponse.toJSON(response)))
    }
  },
})
