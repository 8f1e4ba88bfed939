/** `keelson snapshot create`: take a point-in-time snapshot of one or more volumes. */
import {
  type CreateSnapshotGroupRequest,
  CreateSnapshotGroupResponse,
  type CreateSnapshotRequest,
  CreateSnapshotResponse,
  type Snapshot,
  SnapshotServiceService,
} from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { localName, qualifiedName, scopeOf } from '@keelson/shared/model'
import { inTenant, tenantFlag } from '../../noun/index.ts'
import { listView, outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  required,
  type Session,
  safeRetryFlags,
  texts,
  waitFlags,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { snapshotKind } from './kind.ts'
import { waitForSnapshot } from './wait.ts'

/** `snapshot create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'take a point-in-time snapshot of one or more volumes',
  description:
    'A snapshot is instant on copy-on-write storage, and a full copy otherwise; the METHOD ' +
    'column shows which. If several nodes are involved, writes are suspended briefly to keep ' +
    'the snapshot consistent. Snapshots of several volumes are named <name>-<volume>.',
  args: { name: argument('name of the snapshot') },
  flags: {
    volume: required(texts('name', 'volume to snapshot; may be repeated', { complete: 'volume' })),
    tenant: tenantFlag,
    label: labels('labels to set; may be repeated'),
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'snapshot create data-monday --volume data',
    'snapshot create data-monday --volume data --timeout 10m',
    'snapshot create monday --volume db-data --volume db-log',
  ],
  async run({ args, flags, session }) {
    const tenant = scopeOf(inTenant(flags.tenant, args.name)) || undefined
    const name = localName(args.name)
    const [volume = '', ...others] = new Set(flags.volume.map((one) => inTenant(tenant, one)))
    const request = { name, labels: { ...flags.label }, dryRun: flags.dryRun }
    if (others.length === 0) return takeOne(session, { ...request, volume }, flags)

    await takeGroup(session, { ...request, volumes: [volume, ...others] }, flags)
  },
})

interface TakeOptions {
  readonly requestId: string | undefined
  readonly wait: boolean
}

async function takeOne(
  session: Session,
  request: CreateSnapshotRequest,
  { requestId, wait }: TakeOptions,
): Promise<void> {
  const client = await session.client()
  const response = await client.callOnce(SnapshotServiceService.createSnapshot, request, requestId)
  if (request.dryRun) {
    const json = CreateSnapshotResponse.toJSON(response)
    return session.print(outcomeView(`snapshot/${request.name}`, 'would be taken', json))
  }

  const begun = requireResponseField(response.snapshot, `snapshot "${request.name}"`)
  const snapshot = wait ? await waitUntilTaken(session, begun, response.operation) : begun
  const json = CreateSnapshotResponse.toJSON({ ...response, snapshot })
  await session.print(rowView(snapshotKind, snapshot, json))
}

/** A snapshot that fails can be deleted at once. Only its operation then says why. */
async function waitUntilTaken(
  session: Session,
  begun: Snapshot,
  operation: string,
): Promise<Snapshot> {
  try {
    return await waitForSnapshot(session, begun, 'ready')
  } catch (error) {
    const isDeleted = isCode(error, 'ABORTED') || isCode(error, 'NOT_FOUND')
    if (isDeleted && operation !== '') await waitForOperation(session, operation)
    throw error
  }
}

async function takeGroup(
  session: Session,
  request: CreateSnapshotGroupRequest,
  { requestId, wait }: TakeOptions,
): Promise<void> {
  const client = await session.client()
  const response = await client.callOnce(
    SnapshotServiceService.createSnapshotGroup,
    request,
    requestId,
  )

  const { operation } = response
  if (request.dryRun) {
    const names = request.volumes.map(
      (volume) =>
        `snapshot/${qualifiedName(scopeOf(volume), `${request.name}-${localName(volume)}`)}`,
    )

    const human = () => names.map((name) => `${name} would be taken\n`).join('')
    return session.print({ json: CreateSnapshotGroupResponse.toJSON(response), names, human })
  }

  if (wait && operation !== '') await waitForOperation(session, operation)

  const snapshots: Snapshot[] = []
  for (const begun of response.snapshots) {
    snapshots.push(wait ? await waitForSnapshot(session, begun, 'ready') : begun)
  }

  const json = CreateSnapshotGroupResponse.toJSON({ operation, snapshots })
  await session.print(listView(snapshotKind, snapshots, json))
}
