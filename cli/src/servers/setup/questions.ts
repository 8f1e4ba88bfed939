/** Asks the operator for what cannot be detected, and for the confirmation of the plan. */
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { noPaint } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'
import type { Report } from '../host/index.ts'
import type { Answers, ServerAnswers } from './answers.ts'
import { checkCidr, checkRange } from './ipv4.ts'
import type { SetupPlan } from './plan.ts'
import { detectGateway, recordedPlan } from './plan-network.ts'
import { describePlan } from './plan-view.ts'
import type { SurveyedServer } from './survey.ts'

/** Whether the operator answers yes; false without a terminal. */
export async function agrees({ terminal }: Session, question: string): Promise<boolean> {
  return /^y(es)?$/i.test((await terminal.ask?.(`${question} [y/N] `))?.trim() ?? '')
}

/** Asks for the addresses of a bridged uplink, if they are open and there is a terminal. */
export async function askForUplink(
  { terminal: { ask } }: Session,
  servers: readonly SurveyedServer[],
  answers: Answers,
): Promise<Answers> {
  const { uplink = 'nat' } = answers
  const isRecorded = recordedPlan(servers, 'cluster')?.uplink.kind === 'bridge'
  if (!ask || uplink === 'nat' || uplink === 'none' || isRecorded) return answers

  const uplinkGateway =
    answers.uplinkGateway ??
    detectGateway(servers, uplink) ??
    checkCidr((await ask(`Gateway on ${uplink}, such as 192.0.2.1/24: `)).trim())

  const uplinkRange =
    answers.uplinkRange ??
    checkRange((await ask(`Unused addresses next to ${uplinkGateway}, as FIRST-LAST: `)).trim())

  return { ...answers, uplinkGateway, uplinkRange }
}

/** Raises unless the operator agrees, at the prompt or with --yes. */
export async function requireConsent(
  session: Session,
  question: string,
  yes: boolean,
): Promise<void> {
  if (yes) return
  if (!session.terminal.ask) throw usageError('there is no terminal to confirm on; pass --yes')

  if (!(await agrees(session, question))) {
    throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
  }
}

/** Shows the plan and has it confirmed. --yes alone does not select disks. */
export async function confirmPlan(
  session: Session,
  plan: SetupPlan,
  report: Report,
  answers: ServerAnswers,
  yes: boolean,
): Promise<void> {
  session.progress.plan(describePlan(plan, report.problems, noPaint))
  const { length } = plan.servers.flatMap((server) =>
    server.survey.record ? [] : server.plan.disks,
  )
  if (yes && length > 0 && answers.disks.length === 0) {
    throw usageError(
      '--yes needs --disks',
      'to format the blank disks in the plan, pass --disks blank',
    )
  }

  const formatting = length === 0 ? '' : ` and format ${length} ${length === 1 ? 'disk' : 'disks'}`
  await requireConsent(session, `Apply this plan${formatting}?`, yes)
}
