/** `keelson cluster replication set`: change the replica replacement and resync settings. */
import { ReplicationServiceService, UpdateReplicationSettingsResponse } from '@keelson/shared/api'
import { usageError } from '../../../errors/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import { choice, defineVerb, durationMs, mutationFlags, wholeNumber } from '../../../verb/index.ts'
import { settingsView } from './view.ts'

/** `cluster replication set`. */
export const set = defineVerb({
  name: 'set',
  hidden: true,
  summary: 'change the replica replacement and resync settings',
  description: 'Omitted settings are unchanged.',
  flags: {
    heal: choice(['on', 'off'], 'whether lost replicas are replaced automatically'),
    healAfter: durationMs(
      'how long a node must be offline before its replicas are replaced (at least 1m)',
    ),
    healMaximumOffline: wholeNumber(
      'percent',
      'pause replica replacement while more than this percentage of nodes is offline',
      [0, 100],
    ),
    resyncsPerNode: wholeNumber('count', 'maximum concurrent resyncs per node', [1, 64]),
    evacuateFailingDisks: choice(
      ['on', 'off'],
      'whether pools on failing disks are evacuated automatically',
    ),
    resyncs: choice(['on', 'off'], 'pause or resume all resyncs in the cluster'),
    ...mutationFlags,
  },
  examples: [
    'cluster replication set --heal off',
    'cluster replication set --heal on --heal-after 2h --resyncs-per-node 4',
    'cluster replication set --resyncs off --dry-run',
  ],
  async run({ flags, session }) {
    const { dryRun, evacuateFailingDisks, heal, healAfter, healMaximumOffline } = flags
    const { resyncs, resyncsPerNode } = flags
    const healing = [heal, healAfter, healMaximumOffline, evacuateFailingDisks]
    const given = [...healing, resyncs, resyncsPerNode]
    if (given.every((value) => value === undefined)) {
      throw usageError('there is nothing to change; specify at least one setting')
    }

    const client = await session.client()
    const { updateReplicationSettings } = ReplicationServiceService
    const response = await client.call(updateReplicationSettings, {
      heal: heal && heal === 'on',
      healAfterMs: healAfter === undefined ? undefined : BigInt(healAfter),
      healMaximumOfflinePercent: healMaximumOffline,
      resyncsPerNode,
      resyncPaused: resyncs && resyncs === 'off',
      evacuateFailingDisks: evacuateFailingDisks && evacuateFailingDisks === 'on',
      dryRun,
    })

    const settings = requireResponseField(response.settings, 'settings')
    const json = UpdateReplicationSettingsResponse.toJSON(response)
    await session.print(settingsView(settings, json, dryRun ? 'The settings would be:' : ''))
  },
})
