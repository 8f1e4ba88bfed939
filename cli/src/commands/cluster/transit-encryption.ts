/** `keelson cluster transit-encryption`: show which nodes encrypt DRBD and overlay traffic. */
import { GetTransitEncryptionResponse, ReplicationServiceService } from '@keelson/shared/api'
import { transitEncryptionCodec } from '@keelson/shared/codec'
import type { NodeTransitEncryption, TransitEncryption } from '@keelson/shared/model'
import { type Column, describe, type View } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { defineVerb, type VerbGroup } from '../../verb/index.ts'

const COLUMNS: readonly Column<NodeTransitEncryption>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'ENCRYPTED', cell: ({ encrypted }) => (encrypted ? 'yes' : 'no') },
  { title: 'PUBLIC KEY', cell: ({ publicKey }) => publicKey },
  { title: 'PROBLEM', cell: ({ problem }) => problem },
]

const show = defineVerb({
  name: 'show',
  summary: 'show which nodes encrypt DRBD and overlay traffic',
  examples: ['cluster transit-encryption show', 'cluster transit-encryption show -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ReplicationServiceService.getTransitEncryption, {})
    const status = requireResponseField(response.status, 'encryption status')
    await session.print(statusView(transitEncryptionCodec.read(status, 'status')))
  },
})

function statusView(status: TransitEncryption): View {
  return {
    json: GetTransitEncryptionResponse.toJSON({ status: transitEncryptionCodec.write(status) }),
    names: ['cluster/transit-encryption'],
    human({ paint }) {
      const to = describe(paint)
      to.fields([['Encryption in transit', status.phase]])
      to.table(COLUMNS, status.nodes)
      return to.text()
    },
  }
}

export const transitEncryption: VerbGroup = {
  name: 'transit-encryption',
  summary: 'show the encryption of DRBD and overlay traffic',
  verbs: [show],
}
