/** Describes a coordinator for an upgrade. The links `current` and `previous` name its releases. */
import { basename } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'
import {
  naming,
  restartService,
  runOn,
  type ServiceDescription,
  type ServiceProcess,
  type StepListener,
  untilStable,
  writeFiles,
} from '../host/index.ts'
import { type InspectedServer, inspectServer } from './inspect.ts'
import { COORDINATOR_DROP_INS, RELEASE_DIRECTORY, RELEASES, UPGRADE_MARK } from './layout.ts'
import {
  pruneReleases,
  type Release,
  releaseId,
  selectPreviousRelease,
  selectRelease,
} from './release.ts'
import { installCoordinatorUnit, installEtcdUnits } from './services.ts'
import { updateStateBackups } from './state-backups.ts'
import { orRetry, readStatus } from './status.ts'

/** A server, and "host:port" of its coordinator in the cluster status. */
export interface UpgradeTarget extends InspectedServer {
  readonly apiAddress: string | undefined
}

const DROP_IN = `${COORDINATOR_DROP_INS}/release.conf`

/** Whether the server runs this release. */
export function runsRelease({ role, state }: InspectedServer, release: Release): boolean {
  const id = releaseId(release)
  return (
    !state.isUpgrading &&
    state.release === id &&
    (role === 'witness' || state.runningRelease === id)
  )
}

/**
 * For a service that was set up by hand: a drop-in with its own command line and the program of a
 * release. `unit` is the output of `systemctl cat`. Undefined for an unknown command.
 */
export function releaseDropIn(
  unit: string,
  program = `${RELEASE_DIRECTORY}/keelson-coordinator`,
): string | undefined {
  const lines = unit
    .replace(/^\s*[#;].*$\n?/gm, '')
    .replace(/\s*\\\r?\n\s*/g, ' ')
    .split('\n')

  const command = lines.findLast((line) => /^\s*ExecStart\s*=/.test(line))?.trim()
  const [, own = '', flags] = /^ExecStart\s*=\s*(\S+)( .*)$/.exec(command ?? '') ?? []
  if (!own.endsWith(basename(program))) return undefined
  return `# Written by "keelson cluster upgrade".
[Service]
ExecStart=
ExecStart=${program}${flags}
`
}

/** The drop-in for a server that was set up by hand. Raises FAILED_PRECONDITION if none fits. */
export async function readReleaseDropIn(server: InspectedServer): Promise<string> {
  const dropIn = releaseDropIn(await runOn(server, 'systemctl cat keelson-coordinator || true'))
  if (dropIn !== undefined) return dropIn
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `${server.name} has no keelson-coordinator.service that starts the coordinator directly`,
    { details: ['upgrade the coordinators by hand, then run: keelson node upgrade --all'] },
  )
}

/** The release must have been delivered. A witness has its units, but runs no coordinator. */
export function coordinatorService(
  session: Session,
  server: UpgradeTarget,
  release: Release,
  report: StepListener,
): ServiceDescription {
  return {
    subject: server.name,

    async select() {
      report(server.name, 'switching to the new release')

      // The service calls the CLI of `current`, so it changes first, and must suit both releases.
      await naming(server.name, updateStateBackups(server.host))

      // The unverified release of an interrupted upgrade must not become the one to roll back to.
      const unverified = await runOn(server, `cat ${UPGRADE_MARK} 2>/dev/null || true`)
      if (unverified !== '' && unverified === server.state.release) {
        await selectPreviousRelease(server)
      }

      await writeFiles(server, [{ path: UPGRADE_MARK, content: releaseId(release), mode: '644' }])
      await selectRelease(server, release)
    },

    configure: () => installUnits(server),

    async commit() {
      await runOn(server, `rm ${UPGRADE_MARK}`)
      await pruneReleases(server, RELEASES, ['current', 'previous'])
    },

    async selectPrevious() {
      if (await selectPreviousRelease(server)) await installUnits(server)
      else await runOn(server, `rm -f ${DROP_IN}`)
    },

    async afterRollback(isWorking) {
      if (isWorking) await runOn(server, `rm ${UPGRADE_MARK}`)
      else await keepIfSchemaIsNewer(server, release, report)
    },

    process:
      server.role === 'witness' ? undefined : coordinatorProcess(session, server, release, report),
  }
}

async function installUnits(server: UpgradeTarget): Promise<void> {
  if (server.state.isManaged) {
    await installEtcdUnits(server)
    if (server.role === 'coordinator') await installCoordinatorUnit(server)
    return
  }

  await writeFiles(server, [
    { path: DROP_IN, content: await readReleaseDropIn(server), mode: '644' },
  ])
  await runOn(server, 'systemctl daemon-reload')
}

/** Once all coordinators have had a new schema for a minute, the previous release exits with 6. */
async function keepIfSchemaIsNewer(
  server: UpgradeTarget,
  release: Release,
  report: StepListener,
): Promise<void> {
  const exitCode = await runOn(server, 'systemctl show -P ExecMainStatus keelson-coordinator')
  if (exitCode.trim() !== '6') return

  report(server.name, 'the store already has the new schema, so the new release stays')
  await selectRelease(server, release)
  await installUnits(server)
  await restartService(server, 'keelson-coordinator')
}

function coordinatorProcess(
  session: Session,
  server: UpgradeTarget,
  release: Release,
  report: StepListener,
): ServiceProcess {
  const unit = 'keelson-coordinator'

  async function isServing(): Promise<boolean> {
    const { coordinators, leader } = await orRetry(readStatus(session))
    const own = coordinators.find(({ address }) => address === server.apiAddress)
    return leader === server.apiAddress || (own?.revision ?? 0n) > 0n
  }

  return {
    unit,

    untilWorking() {
      report(server.name, 'checking the coordinator')
      return untilStable(session, server, unit, isServing)
    },

    async whyOutdated() {
      const { runningRelease } = await inspectServer(server.host)
      if (runningRelease === releaseId(release)) return ''
      return `another systemd drop-in overrides ${DROP_IN}`
    },
  }
}
