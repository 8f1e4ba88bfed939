/** Previews the moves of a node drain. */
import { callApi, drainNode } from '@keelson/shared/web'
import { QueryView, Section, State, Subject, Table } from '../../components/index.ts'
import { useIdentity, useQuery, whyForbidden } from '../../data/index.ts'
import { countWithNoun } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { ApprovePlanButton } from './approve.tsx'
import { DeletedSnapshots } from './deleted-snapshots.tsx'
import { PlanCosts, PlanMoves } from './moves.tsx'

interface Props {
  readonly node: string
  readonly bytesPerSecond: number
}

export function Drain(props: Props) {
  const denied = whyForbidden(useIdentity().value, 'DrainNode')
  // A user who may not drain may not do a dry run either.
  return denied === undefined ? <Planned {...props} /> : <p class="answerline">{denied}.</p>
}

function Planned({ bytesPerSecond, node }: Props) {
  const answer = useQuery(drainNode, { name: node, dryRun: true })
  return (
    <QueryView of={answer} computes>
      {({ blockers, deletions, expiresAt, planId = '', steps }) => {
        const drain = async () => {
          // The plan's ID is the precondition.
          const planned = { name: node, planId, expectedUid: '' }
          await callApi(drainNode, { ...planned, bandwidthBytesPerSecond: bytesPerSecond })

          // Leave the page: a refreshed plan would show the running moves as blockers.
          location.hash = routeHref('hosts', node)
          return `${node} is being drained.`
        }

        const moves = steps.map(({ copyBytes, subject, toNode }) => ({
          subject,
          toNode,
          fromNode: node,
          copiedBytes: copyBytes,
        }))

        const stays = blockers.length > 0 ? countWithNoun(blockers.length, 'resource') : 'Nothing'
        return (
          <>
            <PlanCosts
              moves={moves}
              bytesPerSecond={bytesPerSecond}
              extra={[stays, 'stays on the node']}
            >
              <ApprovePlanButton run={drain} expiresAt={expiresAt} again={answer.again}>
                {moves.length > 0
                  ? `Approve ${countWithNoun(moves.length, 'move')}`
                  : 'Cordon the node'}
              </ApprovePlanButton>
            </PlanCosts>
            <ul class="checks">
              <li>
                <State tone="ok">The node is cordoned</State>
              </li>
              <li>
                <State tone="ok">
                  Each replica is removed only after its replacement is in sync
                </State>
              </li>
              <DeletedSnapshots of={deletions} />
              {steps
                .flatMap(({ warning }) => warning ?? [])
                .map((warning) => (
                  <li key={warning}>
                    <State tone="warn">{warning}</State>
                  </li>
                ))}
              <li>
                <State tone={blockers.length > 0 ? 'bad' : 'ok'}>
                  {blockers.length > 0
                    ? `${countWithNoun(blockers.length, 'resource')} cannot be moved`
                    : 'All VMs and replicas can be moved'}
                </State>
              </li>
            </ul>
            {blockers.length > 0 && (
              <div class="grid">
                <Section title="Cannot be moved">
                  <Table
                    caption="Resources that cannot be moved"
                    columns={[
                      ['Resource', ({ subject }) => <Subject of={subject} />, 'clip'],
                      ['Reason', ({ reason }) => <span class="dim">{reason}</span>],
                    ]}
                    rows={blockers}
                  />
                </Section>
              </div>
            )}
            <PlanMoves moves={moves} />
          </>
        )
      }}
    </QueryView>
  )
}
