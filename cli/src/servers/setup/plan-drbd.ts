/** Chooses the source of the DRBD kernel module. Pure, and never falls back to 8.4 unasked. */

import type { Report } from '../host/index.ts'
import type { ServerAnswers } from './answers.ts'
import type { DrbdSource } from './record.ts'
import type { SurveyedServer } from './survey.ts'

/** What an operator gives up without DRBD 9. */
export const DRBD_8_COST =
  'at most two replicas, no quorum, no automatic VM failover without a fencer, and a later switch to DRBD 9 needs each volume converted'

/** Whether the DRBD 9 module is installed for the running kernel. */
function hasDrbd9({ survey }: SurveyedServer): boolean {
  return survey.drbdVersion.startsWith('9.')
}

/** Whether the setup has to install the module on a server. */
export function needsDrbd9(server: SurveyedServer, source: DrbdSource): boolean {
  return source !== '8.4' && !hasDrbd9(server)
}

/** The source that the answers or the servers determine; undefined if the operator must choose. */
export function drbdSourceOf(
  servers: readonly SurveyedServer[],
  answers: ServerAnswers,
): DrbdSource | undefined {
  if (answers.drbdPackage.length > 0) return 'package'
  if (answers.drbd) return answers.drbd

  const recorded = servers.map(({ survey }) => survey.record?.drbd).find(Boolean)
  if (recorded === 'linbit' || recorded === 'apt') return recorded
  if (servers.every(hasDrbd9)) return 'installed'
  return recorded === '8.4' ? recorded : undefined
}

/** Chooses the source, and checks that all servers end up with the same major version. */
export function planDrbd(
  servers: readonly SurveyedServer[],
  answers: ServerAnswers,
  report: Report,
): DrbdSource | undefined {
  const source = drbdSourceOf(servers, answers)
  if (answers.drbd && source === 'package') {
    report.fail('', '--drbd and --drbd-package exclude each other')
  }

  if (source === undefined) {
    report.fail(
      '',
      `DRBD 9 is not installed; pass --drbd linbit, --drbd apt or --drbd-package FILE. --drbd 8.4 means ${DRBD_8_COST}`,
    )

    return undefined
  }

  if (source === '8.4') report.warn('', `DRBD 8.4 means ${DRBD_8_COST}`)

  for (const server of servers) {
    const { name, survey } = server
    if (source === '8.4') {
      if (!survey.drbdVersion.startsWith('8.4')) {
        report.fail(name, `its kernel's DRBD is ${survey.drbdVersion || 'missing'}, not 8.4`)
      }
    } else if (hasDrbd9(server)) {
    } else if (survey.hasDrbdDevices || survey.agent.clusterId !== '') {
      report.fail(name, 'already uses DRBD 8.4, which cannot be replaced while it is in use')
    } else if (survey.hasSecureBoot) {
      report.warn(name, 'Secure Boot is on, so DRBD 9 loads only after you enroll its signing key')
    }
  }

  return source
}
