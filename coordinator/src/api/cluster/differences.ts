/** Reports what the nodes have that the cluster state lacks, and ends the hold on the cluster. */
import { hash } from 'node:crypto'
import type { ClusterServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type DifferenceReport, type StateDifference, sameData } from '@keelson/shared/model'
import { decide, planAcceptance, type Survey, surveyNodes } from '../../kinds/index.ts'
import { createTrialState, doubtedNodes, isClusterOnHold } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm, Term } from '../term.ts'

type Parts = Pick<Term, 'admission' | 'dispatcher' | 'pipeline'>

/** Quotas and suspensions do not apply to what exists already, so no user takes these steps. */
const ACTOR = 'controller/differences'

/** The handlers of ClusterService for a cluster on hold. */
export function differenceHandlers(
  current: CurrentTerm,
): Pick<ServiceHandlers<typeof ClusterServiceService>, 'getDifferences' | 'acceptDifferences'> {
  return {
    async getDifferences(_request, context) {
      requireReadAccess(context)
      const term = current()
      const report = reportDifferences(term)
      await term.pipeline.settled()
      return { report: toWire(report) }
    },

    async acceptDifferences(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      return { report: toWire(await acceptDifferences(term, actor, request)) }
    },
  }
}

function toWire({ aheadNodes, differences, missingNodes, ...report }: DifferenceReport) {
  return {
    ...report,
    aheadNodes: [...aheadNodes],
    missingNodes: [...missingNodes],
    differences: [...differences],
  }
}

/** What an acceptance would do now, if the missing nodes were off. */
export function reportDifferences(parts: Parts): DifferenceReport {
  return rehearse(parts, surveyNodes(parts.pipeline.state, parts.dispatcher.ledgerReports()))
}

/** Takes the steps on a copy of the state, so that the report cannot differ from the decision. */
function rehearse({ admission, pipeline: { state } }: Parts, survey: Survey): DifferenceReport {
  const trial = createTrialState(state)
  const found = new Map<string, StateDifference>()

  for (const step of survey.doubted.size > 0 ? planAcceptance(state, survey).changes : []) {
    const command = admission.plain('AcceptDifference', ACTOR, { survey, step })
    const { outcome, writes } = decide(trial, command)
    trial.apply(writes, trial.revision + 1)

    // Several nodes show the same network or address.
    for (const one of outcome.differences ?? []) found.set(`${one.subject} ${one.found}`, one)
  }

  const differences = [...found.keys()].sort().map((key) => found.get(key)!)
  const missingNodes = [...survey.absent, ...survey.unknown]
  return {
    id: hash('sha256', JSON.stringify([differences, missingNodes])).slice(0, 16),
    onHold: isClusterOnHold(state),
    aheadNodes: doubtedNodes(state.nodes).flatMap(({ ahead, meta }) => (ahead ? meta.name : [])),
    missingNodes,
    differences,
  }
}

/**
 * Gives up what the state lacks. Raises FAILED_PRECONDITION if nothing is on hold or a node that
 * may be ahead is unaccounted for, and ABORTED if the report is no longer `reportId`.
 */
export async function acceptDifferences(
  parts: Parts,
  actor: string,
  request: {
    readonly offNodes: readonly string[]
    readonly reportId: string
    readonly dryRun: boolean
  },
): Promise<DifferenceReport> {
  const { admission, dispatcher, pipeline } = parts
  const { state } = pipeline
  const survey = surveyNodes(state, dispatcher.ledgerReports())
  requireAllAccountedFor(parts, survey, request.offNodes)

  const report = rehearse(parts, survey)
  if (request.reportId !== '' && request.reportId !== report.id) throw changedMeanwhile()
  if (request.dryRun) return report

  const { changes, releases } = planAcceptance(state, survey)
  const claims = () => doubtedNodes(state.nodes).map(({ ahead, meta }) => [meta.name, ahead])
  const take = (steps: typeof changes, by: string) =>
    Promise.all(
      steps.map((step) =>
        pipeline.submit(admission.plain('AcceptDifference', by, { survey, step })),
      ),
    )

  // All are decided in this turn, on the state that the rehearsal has seen.
  const changed = take(changes, ACTOR)
  const surveyed = claims()
  await changed

  if (!sameData(claims(), surveyed)) throw changedMeanwhile()

  await take(releases, actor)
  return report
}

function changedMeanwhile(): KeelsonError {
  return new KeelsonError('ABORTED', 'the differences have changed meanwhile', {
    details: ['read them again: keelson cluster differences list'],
  })
}

/** A node that runs unseen could have any VM, and the newest data of any volume. */
function requireAllAccountedFor(
  { dispatcher, pipeline: { state } }: Parts,
  { absent, doubted, unknown }: Survey,
  offNodes: readonly string[],
): void {
  if (doubted.size === 0) {
    throw new KeelsonError('FAILED_PRECONDITION', 'no node is ahead of the cluster state')
  }

  for (const node of new Set([...offNodes, ...absent, ...unknown])) {
    const isConnected = dispatcher.presence(node)?.connected === true
    if (!state.nodes.has(node) && !unknown.has(node)) {
      throw new KeelsonError('NOT_FOUND', `node "${node}" does not exist`)
    }

    if (isConnected && offNodes.includes(node)) {
      throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" is connected, and so not off`)
    }

    if (offNodes.includes(node)) continue

    const remedy = isConnected
      ? 'try again in a moment, or upgrade its agent if that is older than the coordinator'
      : `${unknown.has(node) ? 'enroll it again' : 'start its agent'} or, if it is powered off, add: --off ${node}`

    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not reported what it has`, {
      details: [remedy],
    })
  }
}
