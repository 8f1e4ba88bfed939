/** Settles the source of DRBD, as the last of the preflight checks. */
import { usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import { inParallel, type Report } from '../host/index.ts'
import type { ServerAnswers } from './answers.ts'
import { checkDrbdSource } from './check-drbd.ts'
import type { Server } from './connect.ts'
import { type DrbdChoice, LINBIT } from './drbd-source.ts'
import { findPackageFiles } from './install.ts'
import { DRBD_8_COST, drbdSourceOf, needsDrbd9, planDrbd } from './plan-drbd.ts'
import type { Planned } from './plan-server.ts'

const DRBD_CHOICES = `Debian includes only DRBD 8.4. Choose a source for DRBD 9:
  linbit    add LINBIT's public APT repository, and build the module with DKMS
  apt       install drbd-dkms from the servers' own APT sources
  FILE.deb  install these packages, separated by spaces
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

  const answers = wouldAsk ? await askForDrbd(session, servers, given) : given
  const files = await findPackageFiles(session, answers.drbdPackage)
  const source = planDrbd(servers, answers, report)
  if (source === undefined) return { answers, drbd: undefined }

  const repository = source === 'linbit' ? LINBIT : undefined
  const drbd: DrbdChoice = { source, repository, files, allowsSpaas: answers.drbdSpaas }

  const lacking = servers.filter((server) => needsDrbd9(server, source))
  await inParallel(lacking, async ({ host, name, survey }) => {
    session.progress.show('checking the DRBD source')
    for (const problem of await checkDrbdSource(host, survey, drbd)) report.fail(name, problem)
  })
  session.progress.clear()

  return { answers, drbd }
}

async function askForDrbd<A extends ServerAnswers>(
  { progress, terminal }: Session,
  servers: readonly Server[],
  answers: A,
): Promise<A> {
  const suggestion = await suggestSource(servers)

  progress.clear()
  terminal.stderr.write(DRBD_CHOICES)

  const answer = (await terminal.ask?.(`DRBD source [${suggestion}]: `))?.trim() || suggestion

  if (answer.endsWith('.deb')) return { ...answers, drbdPackage: answer.split(/(?<=\.deb)\s+/) }
  if (['linbit', 'apt', '8.4'].includes(answer)) return { ...answers, drbd: answer }
  throw usageError(`"${answer}" is not linbit, apt, 8.4 or a .deb file`)
}

/** Servers with a mirror or a subscription need no second repository. */
async function suggestSource(servers: readonly Server[]): Promise<'apt' | 'linbit'> {
  const offers = await inParallel(servers, ({ host }) =>
    host.run('apt-cache madison drbd-dkms || true'),
  )

  return offers.every((offer) => offer.includes('drbd-dkms')) ? 'apt' : 'linbit'
}
