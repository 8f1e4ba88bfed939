/**
 * Shows the cluster CA, the progress of its rotation and the revoked nodes, with buttons to rotate
 * and revoke.
 */
import type { CaCertificate, CaStage, CaStatus } from '@keelson/shared/model'
import { getCaStatus } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { ActionButtons, NEW_RESOURCE, RETIRE_CA, REVOKE_NODE } from '../actions/index.ts'
import { type Column, Facts, QueryView, Section, Table } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { formatDateTime } from '../format.ts'
import { createRotation } from './cluster-ca-rotation.tsx'

const STAGES: Readonly<Record<CaStage, string>> = {
  Stable: 'None in progress',
  Trusting: 'Distributing the new CA',
  Reissuing: 'The new CA issues node certificates',
}

const PENDING_COLUMNS: readonly Column<{ readonly name: string; readonly reason: string }>[] = [
  ['Pending', ({ name }) => name, 'strong'],
  ['Reason', ({ reason }) => reason],
]

export function ClusterCa(): JSX.Element {
  const answer = useQuery(
    getCaStatus,
    {},
    { on: ['authority', 'cluster', 'machine', 'node', 'userToken'] },
  )

  return (
    <QueryView of={answer}>{({ status }) => status && <CaSection status={status} />}</QueryView>
  )
}

function CaSection({ status }: { readonly status: CaStatus }): JSX.Element {
  const { current, needsBackup, next, pendingClients, pendingNodes, revokedNodes, stage } = status
  const rotation = useMemo(createRotation, [current.fingerprint])
  const actions = [next ? RETIRE_CA : rotation, REVOKE_NODE]
  const pending = [
    ...pendingNodes.map(({ name, reason }) => ({ name: `Node ${name}`, reason })),
    ...pendingClients.map(({ reason, tokenId, user }) => ({
      name: `Token ${tokenId} of ${user}`,
      reason,
    })),
    ...(needsBackup ? [{ name: 'Cluster backup', reason: 'none has the new CA' }] : []),
  ]

  return (
    <>
      <Section
        title="Certificate authority"
        aside={
          <span class="acts">
            <ActionButtons actions={actions} rows={[NEW_RESOURCE]} noun="certificate" small />
          </span>
        }
      >
        <Facts
          of={[
            ['CA', certificateText(current)],
            ...(next ? [['New CA', certificateText(next)] as const] : []),
            ['Rotation', STAGES[stage]],
            ['Revoked nodes', revokedNodes.join(', ') || 'None'],
          ]}
        />
      </Section>
      {pending.length > 0 && (
        <Section title="Waiting for the new CA">
          <Table caption="Pending" columns={PENDING_COLUMNS} rows={pending} />
        </Section>
      )}
    </>
  )
}

function certificateText({ expiresAt, fingerprint }: CaCertificate): string {
  return `sha256:${fingerprint.slice(0, 16)}, expires ${formatDateTime(expiresAt)} UTC`
}
