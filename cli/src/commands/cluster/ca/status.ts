/**
 * `keelson cluster ca status`: show the CA, and the nodes and clients that have not followed its
 * rotation.
 */
import {
  type CaCertificate,
  CaStage,
  type CaStatus,
  ClusterServiceService,
  GetCaStatusResponse,
} from '@keelson/shared/api'
import { describe, timestamp, type View } from '../../../output/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import { defineVerb, type Session } from '../../../verb/index.ts'

/** `cluster ca status`. */
export const status = defineVerb({
  name: 'status',
  summary: 'show the CA, and the nodes and clients that have not followed its rotation',
  examples: ['cluster ca status', 'cluster ca status -o json'],
  async run({ session }) {
    await session.print(statusView(await fetchStatus(session)))
  },
})

/** The current status. */
export async function fetchStatus(session: Session): Promise<CaStatus> {
  const client = await session.client()
  return requireResponseField(
    (await client.call(ClusterServiceService.getCaStatus, {})).status,
    'CA status',
  )
}

/** The stage, for people. */
export function stageText({ pendingNodes, stage }: CaStatus): string {
  if (stage === CaStage.CA_STAGE_STABLE) return 'none in progress'
  if (stage === CaStage.CA_STAGE_TRUSTING) return 'distributing the new CA'
  return pendingNodes.length > 0 ? 'reissuing node certificates' : 'all nodes use the new CA'
}

/** The status, with the steps that remain. */
export function statusView(status: CaStatus): View {
  const { current, needsBackup, next, pendingClients, pendingNodes, revokedNodes } = status
  return {
    json: GetCaStatusResponse.toJSON({ status }),
    names: ['cluster/ca'],
    human({ paint }) {
      const to = describe(paint)
      to.fields([
        ['CA', certificateText(current)],
        ['New CA', certificateText(next)],
        ['Rotation', stageText(status)],
        ['Revoked nodes', revokedNodes.join(', '), 'warning'],
      ])

      if (pendingNodes.length > 0) {
        to.section('Pending nodes', (inner) =>
          inner.fields(pendingNodes.map(({ name, reason }) => [name, reason])),
        )
      }

      if (pendingClients.length > 0) {
        to.section('Pending clients', (inner) =>
          inner.fields(
            pendingClients.map(({ reason, tokenId, user }) => [`${user} (${tokenId})`, reason]),
          ),
        )
      }

      if (next) {
        to.section('Next steps', (inner) =>
          inner.fields([
            ['Update other CLI contexts', 'keelson context update'],
            ['Update other clients', 'keelson cluster ca export'],
            ['Back up the new CA', needsBackup ? 'keelson cluster backup create FILE' : ''],
            ['Retire the old CA', 'keelson cluster ca retire'],
          ]),
        )
      }

      return to.text()
    },
  }
}

function certificateText(ca: CaCertificate | undefined): string {
  return ca ? `sha256:${ca.fingerprint.slice(0, 16)}, expires ${timestamp(ca.expiresAt)}` : ''
}
