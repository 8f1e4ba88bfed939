/** Describes a fencer for an upgrade. A systemd drop-in selects its release. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'
import {
  type NamedHost,
  naming,
  runOn,
  type ServiceDescription,
  untilStable,
  writeFiles,
} from '../host/index.ts'
import { deliverRelease, pruneReleases, type Release, releaseId } from './release.ts'
import { releaseDropIn } from './upgrade.ts'

const SERVICE = 'keelson-fencer'
/** Apart from the coordinator's releases, which are deleted with the coordinator. */
const FENCER_RELEASES = '/opt/keelson-fencer'
const DROP_IN = `/etc/systemd/system/${SERVICE}.service.d/release.conf`
/** A copy of the last drop-in that worked. Without it, a rollback returns to the package. */
const VERIFIED = `${DROP_IN}.verified`

/** A fencer that lacks the release. */
export interface FencerUpgrade extends NamedHost {
  readonly dropIn: string
}

/** Undefined if it has the release. Raises FAILED_PRECONDITION unless systemd runs the fencer. */
export async function planFencerUpgrade(
  server: NamedHost,
  release: Release,
): Promise<FencerUpgrade | undefined> {
  const program = `${FENCER_RELEASES}/${releaseId(release)}/deploy/bin/${SERVICE}`
  // A stopped fencer stays stopped, unless an interrupted upgrade has left it so.
  const unit = await runOn(
    server,
    `if systemctl -q is-active ${SERVICE} ||
      { [ -e ${DROP_IN} ] && ! cmp -s ${DROP_IN} ${VERIFIED}; }
    then systemctl cat ${SERVICE}; fi`,
  )

  const dropIn = releaseDropIn(unit, program)
  if (dropIn === undefined) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${SERVICE}.service is stopped, or does not start the fencer directly`,
    )
  }

  const verified = await runOn(server, `! cmp -s ${DROP_IN} ${VERIFIED} || cat ${DROP_IN}`)
  return verified === dropIn ? undefined : { ...server, dropIn }
}

/** `isServing` asks the leader whether the fencer works. */
export function fencerService(
  session: Session,
  server: FencerUpgrade,
  release: Release,
  isServing: () => Promise<boolean>,
): ServiceDescription {
  const id = releaseId(release)

  return {
    subject: `fencer ${server.name}`,

    async select() {
      await naming(server.name, deliverRelease(server.host, release, FENCER_RELEASES))
      await writeFiles(server, [{ path: DROP_IN, content: server.dropIn, mode: '644' }])
    },

    async commit() {
      await writeFiles(server, [{ path: VERIFIED, content: server.dropIn, mode: '644' }])
      await pruneReleases(server, FENCER_RELEASES, [id])
    },

    async selectPrevious() {
      await runOn(
        server,
        `if [ -e ${VERIFIED} ]; then cp ${VERIFIED} ${DROP_IN}; else rm ${DROP_IN}; fi`,
      )
    },

    process: {
      unit: SERVICE,
      untilWorking: () => untilStable(session, server, SERVICE, isServing),
      async whyOutdated() {
        const command = await runOn(server, `systemctl show -P ExecStart ${SERVICE}`)
        return command.includes(id) ? '' : `another systemd drop-in overrides ${DROP_IN}`
      },
    },
  }
}
