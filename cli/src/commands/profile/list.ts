/** `keelson profile list`: list hardware profiles, including built-in ones. */
import { HardwareProfile } from '@keelson/shared/api'
import { sortItems, watchAll } from '../../noun/index.ts'
import { listView } from '../../resource/index.ts'
import { defineVerb, listingFlags } from '../../verb/index.ts'
import { profileKind } from './kind.ts'
import { listProfiles } from './read.ts'

/** `profile list`. */
export const list = defineVerb({
  name: 'list',
  summary: 'list hardware profiles, including built-in ones',
  description:
    'A built-in profile is added to the cluster when a node or another profile first refers to it.',
  flags: {
    selector: listingFlags.selector,
    match: listingFlags.match,
    sortBy: listingFlags.sortBy,
    watch: listingFlags.watch,
  },
  examples: ['profile list', 'profile list --match dell', 'profile list -o json'],
  async run({ flags, session }) {
    const definition = { resource: 'HardwareProfile', kind: profileKind } as const
    if (flags.watch) return watchAll(session, definition, '', flags.selector)

    const client = await session.client()
    const found = await listProfiles(client, {
      labelSelector: flags.selector ?? '',
      nameFilter: flags.match ?? '',
    })

    const nowMs = session.terminal.clock.now()
    const profiles = flags.sortBy ? await sortItems(found, flags.sortBy, definition, nowMs) : found
    const json = { hardwareProfiles: profiles.map((one) => HardwareProfile.toJSON(one)) }
    await session.print(listView(profileKind, profiles, json))
  },
})
