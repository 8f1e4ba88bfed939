/** Settles the source of DRBD, as the last of the preflight checks. */
import { usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import type { Report } from '../host/index.ts'
import type { ServerAnswers } from './answers.ts'
import type { Server } from './connect.ts'
import { findPackageFiles } from './install.ts'
import type { DrbdChoice } from './install-drbd.ts'
import { DRBD_8_COST, drbdSourceOf, planDrbd } from './plan-drbd.ts'
import type { Planned } from './plan-server.ts'

const DRBD_CHOICES = `Debian includes only DRBD 8.4. Choose a source for DRBD 9:
  linbit    add LINBIT's public APT repository, and build the module with DKMS
  apt       install drbd-dkms from the servers' own APT sources
  FILE.deb  install this package
  8.4       do without: ${DRBD_8_COST}
`

/** Asks for the source if it is open, and checks it. `drbd` is undefined only if a check failed. */
export async function chooseDrbd<A extends ServerAnswers>(
  session: Session,
  servers: readonly Planned<Server>[],
  given: A,
  report: Report,
  mayAsk: boolean,
): Promise<{ readonly answers: A; readonly drbd: DrbdChoice | undefined }> {
  const wouldAsk = mayAsk && session.terminal.ask && !drbdSourceOf(servers, given)

  // The command is about to fail, so the next run would have to ask again.
  if (wouldAsk && report.hasFailures()) return { answers: given, drbd: undefined }

  const answers = wouldAsk ? await askForDrbd(session, given) : given
  const files = await findPackageFiles(session, answers.drbdPackage)
  const source = planDrbd(servers, answers, report)
  if (source === '8.4' && servers.some(({ plan }) => plan.role === 'witness')) {
    report.fail('', 'a witness needs DRBD 9, because DRBD 8.4 has no quorum')
  }

  return { answers, drbd: source && { source, files } }
}

async function askForDrbd<A extends ServerAnswers>(
  { progress, terminal }: Session,
  answers: A,
): Promise<A> {
  progress.clear()
  terminal.stderr.write(DRBD_CHOICES)
  const answer = (await terminal.ask?.('DRBD source [linbit]: '))?.trim() || 'linbit'
  if (answer.endsWith('.deb')) return { ...answers, drbdPackage: [answer] }
  if (['linbit', 'apt', '8.4'].includes(answer)) return { ...answers, drbd: answer }
  throw usageError(`"${answer}" is not linbit, apt, 8.4 or a .deb file`)
}
