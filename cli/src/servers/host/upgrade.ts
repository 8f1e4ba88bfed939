/** Upgrades one service on a server, verifies it, and rolls it back if it does not work. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'
import { type NamedHost, runOn } from './steps.ts'
import { restartService } from './systemd.ts'

/** How a service keeps its versions on disk, and how to tell that it works. */
export interface ServiceDescription {
  /** Continues "the upgrade of". */
  readonly subject: string
  /** Absent if the server holds the release without running it. */
  readonly process?: ServiceProcess | undefined
  /**
   * Makes the new version the one that starts next, and keeps the last verified one. Its failure is
   * not rolled back, so the switch must be its last action.
   */
  select(): Promise<void>
  /** Installs the units and settings of the new version. */
  configure?(): Promise<void>
  /** Records that the new version works, and deletes unused ones. */
  commit?(): Promise<void>
  /** Undoes `select` and `configure`. */
  selectPrevious(): Promise<void>
  /** Runs after a rollback, whether or not the previous version works. */
  afterRollback?(isWorking: boolean): Promise<void>
}

/** The running part of a service. */
export interface ServiceProcess {
  /** Its systemd unit. */
  readonly unit: string
  /** Waits until it serves its clients, and raises if it does not. Must suit both versions. */
  untilWorking(): Promise<unknown>
  /** Why the working process is not the new version; empty if it is. */
  whyOutdated(): Promise<string>
}

/** Raises ABORTED after a rollback. An interrupted upgrade is left for the next run. */
export async function upgradeService(
  { progress, terminal }: Pick<Session, 'progress' | 'terminal'>,
  server: NamedHost,
  service: ServiceDescription,
): Promise<void> {
  await service.select()

  try {
    await service.configure?.()
    await restartAndWait(server, service)

    // A working service is not enough: systemd may have started the previous version.
    const reason = await service.process?.whyOutdated()
    if (reason) throw new KeelsonError('ABORTED', reason)
  } catch (error) {
    if (terminal.signal.aborted) throw error

    progress.warn(`${service.subject}: ${errorChain(error)}; rolling back`)
    const outcome = await rollBack(server, service)
    progress.clear()
    throw new KeelsonError('ABORTED', `the upgrade of ${service.subject} failed, ${outcome}`, {
      details: [
        errorChain(error),
        ...KeelsonError.from(error).details,
        'the remaining servers were not upgraded',
      ],
    })
  }

  await service.commit?.()
}

async function restartAndWait(server: NamedHost, { process }: ServiceDescription): Promise<void> {
  if (!process) return

  await runOn(server, 'systemctl daemon-reload')
  await restartService(server, process.unit)
  await process.untilWorking()
}

/** Returns the end of the error message. It never raises, which would hide the first failure. */
async function rollBack(server: NamedHost, service: ServiceDescription): Promise<string> {
  try {
    await service.selectPrevious()
    await restartAndWait(server, service)
    await service.afterRollback?.(true)
    return 'and was rolled back'
  } catch (error) {
    await service.afterRollback?.(false).catch(() => undefined)
    return `and so did the rollback (${errorChain(error)})`
  }
}
