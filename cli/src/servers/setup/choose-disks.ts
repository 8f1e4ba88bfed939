/** Asks where the pool goes on servers that have no blank disk. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import type { DiskFacts } from '../survey/index.ts'
import { type ServerAnswers, serverFlags } from './answers.ts'
import { blankDisksOf, contentOf, describeDisk, findDisk, whyUnusable } from './plan-server.ts'
import { agrees } from './questions.ts'
import type { SurveyedServer } from './survey.ts'

/**
 * Turns the replies into --disks, --wipe and --pool-directory, so that they pass the same checks.
 * Nothing is destroyed before the operator has also confirmed the plan.
 */
export async function askForDisks<A extends ServerAnswers>(
  session: Session,
  servers: readonly SurveyedServer[],
  answers: A,
): Promise<A> {
  const fresh = servers.filter(({ survey }) => !survey.record)
  const isAnswered = answers.disks.length > 0 || answers.poolDirectory || answers.wipe
  const allHaveDisks = fresh.every((server) => blankDisksOf(server).length > 0)
  if (!session.terminal.ask || isAnswered || answers.adoptPools || allHaveDisks) return answers

  const disks: string[] = []
  let poolDirectory: string | undefined
  let wipe = false

  for (const server of fresh) {
    let chosen = blankDisksOf(server)

    // There is one directory for all servers without a disk.
    if (chosen.length === 0 && !poolDirectory) {
      const reply = await askForPool(session, server)
      if (typeof reply === 'string') poolDirectory = reply
      else chosen = reply
    }

    disks.push(...chosen.map(({ name }) => `${server.name}:${name}`))
    wipe ||= chosen.some((disk) => contentOf(disk) !== '')
  }

  return { ...answers, disks: disks.length > 0 ? disks : ['blank'], poolDirectory, wipe }
}

/** Repeats the question until the reply is a directory or usable disks. */
async function askForPool(session: Session, server: SurveyedServer): Promise<string | DiskFacts[]> {
  const { ask, stderr } = session.terminal
  stderr.write(`${server.name} has no blank internal disk. Its disks:\n`)
  for (const disk of server.survey.disks) stderr.write(`  ${describeDisk(disk)}\n`)

  if (server.survey.disks.some((disk) => contentOf(disk) === 'LVM2_member')) {
    stderr.write('To keep the pool of a lost cluster, repeat the command with --adopt-pools.\n')
  }

  for (;;) {
    const reply = (await ask?.('Disks for its pool, or a directory such as /srv/pool: '))?.trim()
    if (!reply) throw new KeelsonError('CANCELLED', 'no pool was chosen: nothing was changed')

    let pool: string | DiskFacts[]
    try {
      pool = parsePool(server, reply)
    } catch (error) {
      stderr.write(`${errorChain(error)}\n`)
      continue
    }

    if (typeof pool === 'string') return pool

    const used = pool.filter((disk) => contentOf(disk) !== '').map(describeDisk)
    if (
      used.length === 0 ||
      (await agrees(session, `DESTROY the data on ${used.join(', ')} of ${server.name}?`))
    ) {
      return pool
    }
  }
}

function parsePool(server: SurveyedServer, reply: string): string | DiskFacts[] {
  if (reply.startsWith('/') && !reply.startsWith('/dev/')) {
    return serverFlags.poolDirectory.parse(reply, undefined)!
  }

  return reply.split(/[\s,]+/).map((device) => {
    const disk = findDisk(server, device)
    if (!disk) throw usageError(`${device} is not a whole disk of ${server.name}`)

    const problem = whyUnusable(disk, true)
    if (problem) throw usageError(`${device} ${problem}`)
    return disk
  })
}
