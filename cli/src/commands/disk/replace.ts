/**
 * `keelson disk replace`: drains and removes a disk's pool, lights its bay, and recreates the pool
 * on the new disk. Replicas on other nodes serve the data meanwhile.
 */
import {
  type Disk,
  DiskServiceService,
  DiskUsage,
  GetStoragePoolResponse,
  type StoragePool,
  StoragePoolServiceService,
} from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { attempts } from '@keelson/shared/runtime'
import type { Client } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type Session, toggle } from '../../verb/index.ts'
import { finishDrain } from '../drain-view.ts'
import { encryptionFlags, printCreated } from '../pool/encryption.ts'
import { poolKind } from '../pool/index.ts'
import { poolKindName } from '../pool/kind.ts'
import { waitForPool } from '../pool/wait.ts'
import { allDisks, findDisk } from './find.ts'
import { diskKind, parseDisk } from './kind.ts'
import { waitForTask } from './task.ts'

const HOUR_MS = 3_600_000
/** A technician has to get to the rack, and data may have to be copied first. */
const PATIENCE_MS = 24 * HOUR_MS
const LED_SECONDS = 12 * 3_600
const LOOK_MS = 2_000

/** `disk replace`. */
export const replace = defineVerb({
  name: 'replace',
  summary: 'replace a disk with step-by-step guidance',
  description:
    "Drains and deletes the disk's pool, turns on the locate LED, waits for the swap, and " +
    'recreates the pool with the new disk. If a volume cannot be moved, exits with 4 before ' +
    'deleting anything. The default --timeout is one day.',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: { ...mutationFlags, yes: toggle('skip the confirmation prompt') },
  examples: ['disk replace n1/sdb --dry-run', 'disk replace n1/sdb'],
  async run({ args, flags: { dryRun, yes }, session: given }) {
    const session = { ...given, timeoutMs: given.givenTimeoutMs ?? PATIENCE_MS }
    const client = await session.client()
    const asked = parseDisk(args.disk)
    const old = await findDisk(client, asked)
    const pool = await poolOf(client, old)
    for (const [index, step] of (await stepsFor(client, old, pool)).entries()) {
      session.progress.note(`${index + 1}. ${step}`)
    }

    const subject = `disk/${diskKind.id(old)}`
    const json = { disk: subject, pool: pool && poolKind.id(pool) }
    if (dryRun) return session.print(outcomeView(subject, 'would be replaced in these steps', json))
    if (!yes) await confirm(session)
    if (pool) await takeAway(session, old, pool)

    const fresh = await untilExchanged(session, old).catch((error) => {
      throw pool ? withWayOn(error, pool, old) : error
    })

    const name = diskKind.id(fresh)
    if (!pool) return session.print(outcomeView(`disk/${name}`, `replaces ${args.disk}`, json))

    const made = await makeAgain(session, pool, old, fresh).catch((error) => {
      throw withWayOn(error, pool, fresh)
    })

    // The new one often has the old one's name.
    const serials = [fresh, old].map(({ disk }) => disk?.serial ?? 'unknown')
    session.progress.note(`${name} (${serials[0]}) replaces ${serials[1]}`)

    const answer = GetStoragePoolResponse.toJSON({ storagePool: made })
    await printCreated(session, made, answer)
  },
})

/** The pool on a disk; FAILED_PRECONDITION if it cannot be made again of another one. */
async function poolOf(client: Client, old: Disk): Promise<StoragePool | undefined> {
  const { node, pool: name } = old
  if (name === '') return undefined

  const { getStoragePool } = StoragePoolServiceService
  const { storagePool: pool } = await client.call(getStoragePool, { name, node })
  if (pool?.spec && pool.spec.disks.length > 0) return pool
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `pool ${node}/${name} uses storage that Keelson did not create; replace the disk with that storage's own tools`,
    { details: [`to drain the pool first: keelson disk drain ${diskKind.id(old)}`] },
  )
}

async function stepsFor(
  client: Client,
  old: Disk,
  pool: StoragePool | undefined,
): Promise<readonly string[]> {
  const id = diskKind.id(old)
  const { bay, serial = 'unknown' } = old.disk ?? {}
  const where = bay ? `bay ${bay.slot}` : 'its bay'
  const exchange = [
    `light the LED of ${where}`,
    `you exchange the disk (${id}, serial number ${serial})`,
  ]
  if (!pool) return exchange

  const request = { node: old.node, disk: old.disk?.uid ?? '', concurrency: 0, dryRun: true }
  const { blockers, steps } = await client.call(DiskServiceService.drainDisk, request)
  if (blockers.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${blockers.length} resources cannot be moved off ${id}`,
      {
        reason: 'breaks-redundancy',
        details: blockers.map(({ reason, subject }) => `${subject}: ${reason}`),
      },
    )
  }

  const name = poolKind.id(pool)
  const isEncrypted = pool.spec?.encryption !== undefined
  const fallback =
    '; those that do not require encryption go to plain pools if no encrypted one fits'

  return [
    `move ${steps.length} volumes out of pool ${name}${isEncrypted && steps[0] ? fallback : ''}`,
    `delete the pool`,
    ...exchange,
    `recreate pool ${name} with the new disk${isEncrypted ? ', encrypted with a new key' : ''}`,
  ]
}

async function confirm({ terminal }: Session): Promise<void> {
  if (!terminal.ask) throw usageError('cannot ask for confirmation without a terminal; pass --yes')

  const answer = await terminal.ask('Continue? [y/N] ')
  if (!/^y(es)?$/i.test(answer.trim())) {
    throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
  }
}

async function takeAway(session: Session, { disk, node }: Disk, pool: StoragePool): Promise<void> {
  const client = await session.client()
  const request = { node, disk: disk?.uid ?? '', concurrency: 0, dryRun: false }
  const drain = await client.call(DiskServiceService.drainDisk, request)
  await finishDrain(session, `pool/${poolKind.id(pool)}`, drain, true)

  const { storagePool = pool } = await client.call(StoragePoolServiceService.deleteStoragePool, {
    name: pool.meta?.name ?? '',
    node,
    dryRun: false,
    lost: false,
    acceptDataLoss: false,
  })

  await waitForPool(session, storagePool, 'gone')
}

/** Resolves to the disk that came after the old one went. */
async function untilExchanged(session: Session, old: Disk): Promise<Disk> {
  const { progress, terminal, timeoutMs } = session
  const client = await session.client()
  const { node } = old
  const uidOf = ({ disk }: Disk) => disk?.uid
  const known = new Set((await allDisks(client, node)).map(uidOf))
  await light(session, old, LED_SECONDS).catch((error) => progress.warn(errorChain(error)))
  progress.note(`${diskKind.id(old)} can be pulled now (${old.disk?.model} ${old.disk?.serial})`)

  for await (const _ of attempts(terminal, timeoutMs, LOOK_MS)) {
    const now = await allDisks(client, node)
    const isOut = !now.some((disk) => uidOf(disk) === uidOf(old))
    const fresh = now.find((disk) => !known.has(uidOf(disk)))
    if (isOut && fresh?.disk?.usage === DiskUsage.DISK_USAGE_FREE) {
      progress.clear()
      return fresh
    }

    if (fresh && isOut) {
      const name = diskKind.id(fresh)
      progress.warn(`${name} is not empty; in another shell: keelson disk wipe ${name}`)
    }

    progress.show(isOut ? 'waiting for the new disk' : 'waiting until the disk is pulled')
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', `no new disk was detected on node ${node}`)
}

async function light(session: Session, { disk, node }: Disk, periodSeconds: number): Promise<void> {
  const client = await session.client()
  const request = { node, disk: disk?.uid ?? '', periodSeconds }
  const { task } = await client.call(DiskServiceService.locateDisk, request)
  const patient = { ...session, timeoutMs: 30_000 }
  if (task !== '') await waitForTask(patient, node, task, 'turning on the locate LED')
}

/** The same pool, with the new disk instead of the old one. */
async function makeAgain(
  session: Session,
  { meta, spec }: StoragePool,
  old: Disk,
  fresh: Disk,
): Promise<StoragePool> {
  const client = await session.client()
  const { storagePool } = await client.call(StoragePoolServiceService.createStoragePool, {
    name: meta?.name ?? '',
    spec: {
      ...spec!,
      disks: disksAfter(spec?.disks ?? [], old, fresh),
      wipe: false,
      cordoned: false,
    },
    labels: meta?.labels ?? {},
    dryRun: false,
  })

  return waitForPool(session, storagePool!, 'ready')
}

function disksAfter(disks: readonly string[], { disk: old }: Disk, { disk }: Disk): string[] {
  const names = [`/dev/${old?.kernelName}`, ...(old?.links ?? []), old?.uid, old?.serial]
  return [...disks.filter((one) => !names.includes(one)), disk?.uid ?? '']
}

/** The pool has been removed by now, so the error must explain how to recreate it. */
function withWayOn(error: unknown, { meta, spec }: StoragePool, disk: Disk): KeelsonError {
  const known = KeelsonError.from(error)
  const kind = poolKindName(spec?.kind ?? 0)
  const command = [
    `keelson pool create ${meta?.name} --node ${spec?.node} --kind ${kind}`,
    ...encryptionFlags(spec?.encryption),
  ].join(' ')

  const disks = disksAfter(spec?.disks ?? [], disk, disk).slice(0, -1)
  return new KeelsonError(known.code, known.message, {
    ...(known.reason && { reason: known.reason }),
    details: [
      ...known.details,
      `to continue: ${command} --disks ${[...disks, 'NEW-DISK'].join(',')}`,
    ],
  })
}
