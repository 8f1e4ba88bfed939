/** `keelson cluster replication show`: show the replica replacement and resync settings. */
import { GetReplicationSettingsResponse, ReplicationServiceService } from '@keelson/shared/api'
import { requireResponseField } from '../../../resource/index.ts'
import { defineVerb } from '../../../verb/index.ts'
import { settingsView } from './view.ts'

/** `cluster replication show`. */
export const show = defineVerb({
  name: 'show',
  hidden: true,
  summary: 'show the replica replacement and resync settings',
  examples: ['cluster replication show', 'cluster replication show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ReplicationServiceService.getReplicationSettings, {})
    const settings = requireResponseField(response.settings, 'settings')
    await session.print(settingsView(settings, GetReplicationSettingsResponse.toJSON(response)))
  },
})
