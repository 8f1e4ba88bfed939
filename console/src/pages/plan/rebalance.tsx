/** Plans a rebalance, shows it, and starts exactly that plan on approval. */
import type { Operation, RebalancePlan } from '@keelson/shared/model'
import {
  applyRebalance,
  callApi,
  cancelOperation,
  getRebalance,
  listOperations,
  pauseRebalance,
  planRebalance,
  resumeRebalance,
} from '@keelson/shared/web'
import { Action, Bar, QueryView, Section, State } from '../../components/index.ts'
import { useIdentity, useQuery, whyForbidden } from '../../data/index.ts'
import { bytes, countWithNoun } from '../../format.ts'
import { ApprovePlanButton } from './approve.tsx'
import { DeletedSnapshots } from './deleted-snapshots.tsx'
import { PlanCosts, PlanMoves } from './moves.tsx'

export function Rebalance({ bytesPerSecond }: { readonly bytesPerSecond: number }) {
  const question = { where: ['kind=Rebalance', 'phase=Running'] }
  const running = useQuery(listOperations, question, { on: ['operation'] }).value?.operations ?? []
  const plan = useQuery(planRebalance, {})
  return (
    <>
      {running.map((operation) => (
        <Running key={operation.meta.name} of={operation} />
      ))}
      <QueryView of={plan} computes>
        {({ plan: planned }) =>
          planned && <Planned of={planned} bytesPerSecond={bytesPerSecond} again={plan.again} />
        }
      </QueryView>
    </>
  )
}

function Planned({
  again,
  bytesPerSecond,
  of: plan,
}: {
  readonly of: RebalancePlan
  readonly bytesPerSecond: number
  readonly again: () => void
}) {
  const who = useIdentity().value
  const canApply = plan.moves.length > 0 && who?.methods.includes('ApplyRebalance')
  const dryRun = useQuery(applyRebalance, canApply ? { planId: plan.id, dryRun: true } : undefined)
  const restarts = plan.moves.filter(({ kind }) => kind === 'Restart').length
  const spread = `${plan.imbalanceBefore.toFixed(2)} → ${plan.imbalanceAfter.toFixed(2)}`
  if (plan.moves.length === 0) {
    return <p class="answerline said">No move would improve the balance.</p>
  }

  const approve = async () => {
    const limits = { bandwidthBytesPerSecond: bytesPerSecond }
    await callApi(applyRebalance, { planId: plan.id, limits })
    return `${countWithNoun(plan.moves.length, 'move')} begin.`
  }

  return (
    <>
      <PlanCosts moves={plan.moves} bytesPerSecond={bytesPerSecond} extra={[spread, 'imbalance']}>
        <ApprovePlanButton
          run={approve}
          expiresAt={plan.expiresAt}
          again={again}
          why={whyForbidden(who, 'ApplyRebalance')}
        >
          {`Approve ${countWithNoun(plan.moves.length, 'move')}`}
        </ApprovePlanButton>
      </PlanCosts>
      <ul class="checks">
        <DeletedSnapshots of={dryRun.value?.deletions} />
        <li>
          <State tone="ok">Each replica is removed only after its replacement is in sync</State>
        </li>
        <li>
          <State tone={restarts > 0 ? 'warn' : 'ok'}>
            {restarts > 0 ? `${countWithNoun(restarts, 'VM')} restart` : 'No VM restarts'}
          </State>
        </li>
      </ul>
      <PlanMoves moves={plan.moves} />
    </>
  )
}

/** One that was approved. */
function Running({ of: { meta } }: { readonly of: Operation }) {
  const operation = meta.name
  const who = useIdentity().value
  const answer = useQuery(getRebalance, { operation }, { on: ['operation', 'volume', 'rebalance'] })
  return (
    <QueryView of={answer}>
      {({ rebalance }) => {
        if (!rebalance) return null

        const { moves, phase, plan } = rebalance
        const done = moves.filter((move) => move.phase === 'Done').length
        const isHeld = phase !== 'Running'
        const copiedBytes = moves.reduce((sum, move) => sum + move.copiedBytes, 0)

        const run = (method: typeof pauseRebalance, told: string) => async () => {
          await callApi(method, { operation })
          return told
        }

        return (
          <div class="grid">
            <Section
              title="In progress"
              note={`${done} of ${moves.length} moves done, ${bytes(copiedBytes)} of ${bytes(plan.copiedBytes)} copied`}
              aside={
                isHeld && <State tone="hold">{phase === 'Pausing' ? 'Pausing' : 'Paused'}</State>
              }
            >
              <Bar
                parts={[[done / Math.max(1, moves.length), '']]}
                label={`${done} of ${moves.length}`}
              />
              <p class="acts after">
                {isHeld ? (
                  <Action
                    run={run(resumeRebalance, 'The rebalance has resumed.')}
                    why={whyForbidden(who, 'ResumeRebalance')}
                  >
                    Resume
                  </Action>
                ) : (
                  <Action
                    run={run(pauseRebalance, 'The rebalance pauses when the running moves finish.')}
                    why={whyForbidden(who, 'PauseRebalance')}
                  >
                    Pause
                  </Action>
                )}
                <Action
                  run={async () => {
                    await callApi(cancelOperation, { name: operation })
                    return 'The rebalance stops when the running moves finish.'
                  }}
                  why={whyForbidden(who, 'CancelOperation')}
                >
                  Cancel rebalance
                </Action>
              </p>
            </Section>
          </div>
        )
      }}
    </QueryView>
  )
}
