/** Tests a new cluster's replication, and reports the cluster's state. */
import {
  ClusterServiceService,
  CreateVolumeRequest,
  DeleteVolumeRequest,
  GetClusterStatusResponse,
  ListSchedulesRequest,
  ScheduleAction,
  ScheduleServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { describe } from '../../output/index.ts'
import type { InitPlan } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { describeTolerance } from '../cluster/tolerance.ts'
import { waitForVolume } from '../volume/wait.ts'

const TEST_VOLUME = 'cluster-init-test'
const TEST_LABEL = 'created-by'
const TEST_OWNER = 'cluster-init'

const NO_BACKUPS =
  'VMs and volumes are not backed up: keelson backup-target create --help, then keelson schedule create --help'

/** Whether a volume is the one that `testReplication` creates. */
export function isTestVolume(
  meta: { name: string; labels: Record<string, string> } | undefined,
): boolean {
  return meta?.name === TEST_VOLUME && meta.labels[TEST_LABEL] === TEST_OWNER
}

/** Deletes the test volume, if there is one. */
export async function deleteTestVolume(session: Session): Promise<void> {
  const client = await session.client()
  const { deleteVolume, getVolume } = VolumeServiceService
  const volume = (await ifFound(client.call(getVolume, { name: TEST_VOLUME })))?.volume
  if (!volume) return

  if (!isTestVolume(volume.meta)) {
    throw new KeelsonError(
      'ALREADY_EXISTS',
      `the setup needs the name of your volume "${TEST_VOLUME}"`,
    )
  }

  await ifFound(client.call(deleteVolume, DeleteVolumeRequest.fromPartial({ name: TEST_VOLUME })))
  await waitForVolume(session, volume, 'gone')
}

/** Creates a volume, waits until its replicas are in sync, and deletes it. */
export async function testReplication(session: Session, replicas: number): Promise<void> {
  session.progress.note('testing a volume')
  await deleteTestVolume(session)

  const client = await session.client()
  const request = CreateVolumeRequest.fromPartial({
    name: TEST_VOLUME,
    labels: { [TEST_LABEL]: TEST_OWNER },
    spec: { sizeBytes: 8n * 1024n ** 2n, replicas },
  })

  const { volume } = await client.call(VolumeServiceService.createVolume, request)
  await waitForVolume(session, volume!, 'ready')
  await deleteTestVolume(session)
}

/** An empty cluster survives any failure, so this says what new VMs can expect. */
function outlookOf({ drbd, servers }: InitPlan): string {
  if (servers.length < 3) {
    return 'VMs do not fail over until you repeat this command with three servers.'
  }

  return drbd === '8.4'
    ? 'With DRBD 8.4, VMs fail over automatically only after you set up fencing.'
    : 'New VMs fail over automatically if one server fails.'
}

/** Prints the outcome with the cluster's own findings. */
export async function printOutcome(
  session: Session,
  plan: InitPlan,
  context: string,
): Promise<void> {
  const client = await session.client()
  const response = await client.call(ClusterServiceService.getClusterStatus, {
    withFailureTolerance: true,
  })

  const { failureTolerance, findings = [] } = response.status ?? {}

  // The cluster reports missing backups only once a VM or volume is a day old.
  const { schedules } = await client.call(
    ScheduleServiceService.listSchedules,
    ListSchedulesRequest.fromPartial({}),
  )

  const isBackedUp = schedules.some(
    ({ spec }) => spec?.action === ScheduleAction.SCHEDULE_ACTION_BACKUP,
  )

  await session.print({
    json: {
      changed: !plan.isComplete,
      context,
      ...(GetClusterStatusResponse.toJSON(response) as object),
    },
    names: plan.servers.map(({ name }) => `node/${name}`),
    human({ paint }) {
      const to = describe(paint)
      to.line(
        plan.isComplete
          ? 'The cluster is already set up; nothing was changed.'
          : `The cluster is set up. ${outlookOf(plan)}`,
      )

      if (plan.previous && failureTolerance) {
        to.section('Survives the loss of any one node:', (inner) =>
          describeTolerance(failureTolerance, inner),
        )
      }

      to.section('Needs attention:', (inner) => {
        for (const { command, summary } of findings) inner.line(`${summary}: ${command}`, 'warning')
        if (!isBackedUp) inner.line(NO_BACKUPS, 'warning')
      })

      if (!plan.previous) to.line('Next: keelson vm create web --image debian-13')
      return to.text()
    },
  })
}
