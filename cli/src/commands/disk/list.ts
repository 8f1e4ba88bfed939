/** `keelson disk list`: list the disks of all nodes. */
import { HealthVerdict, ListDisksResponse } from '@keelson/shared/api'
import { sortItems } from '../../noun/index.ts'
import { listJson, listView } from '../../resource/index.ts'
import { defineVerb, listingFlags, text, toggle } from '../../verb/index.ts'
import { allDisks } from './find.ts'
import { diskKind } from './kind.ts'

const { HEALTH_VERDICT_OK, HEALTH_VERDICT_UNKNOWN } = HealthVerdict

/** `disk list`. */
export const list = defineVerb({
  name: 'list',
  aliases: ['get', 'ls'],
  summary: 'list the disks of all nodes',
  flags: {
    node: text('name', 'only disks of this node', { complete: 'node' }),
    troubled: toggle('only disks with health problems'),
    sortBy: listingFlags.sortBy,
  },
  examples: ['disk list', 'disk list --node n1 -o wide', 'disk list --troubled'],
  async run({ flags: { node = '', sortBy, troubled }, session }) {
    const all = await allDisks(await session.client(), node)
    const found = all.filter(({ health }) => {
      const isWell = [HEALTH_VERDICT_OK, HEALTH_VERDICT_UNKNOWN].some(
        (verdict) => verdict === (health?.verdict ?? HEALTH_VERDICT_UNKNOWN),
      )

      return !troubled || !isWell
    })

    const nowMs = session.terminal.clock.now()
    const definition = { resource: 'Disk', kind: diskKind } as const
    const disks = sortBy ? await sortItems(found, sortBy, definition, nowMs) : found
    const json = ListDisksResponse.toJSON({ disks, nextPageToken: '' })
    await session.print(listView(diskKind, disks, listJson('disks', json)))
  },
})
