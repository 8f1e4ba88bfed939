/**
 * Puts LUKS2 below the pools of another driver, which sees only the decrypted devices. That driver
 * is not asked about a locked pool, because it would report the pool as vanished.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { requireTool } from '@keelson/shared/exec'
import type { PoolEncryption } from '@keelson/shared/model'
import { vanishedPoolError } from '../checks.ts'
import { checkDisksFree } from '../disk-check.ts'
import type {
  CallOptions,
  PoolConfig,
  PoolInventory,
  PoolState,
  RemovePoolOptions,
  StorageDriver,
} from '../driver.ts'
import { type DriverContext, type DriverOptions, driverContext } from '../driver-base.ts'
import { describeAddedDisks } from '../pool-disks.ts'
import { readPoolRecord, requireNewPool } from '../pool-record.ts'
import { createSealedKey, unsealKey } from './clevis.ts'
import { decryptedDevicePath, openDisk } from './cryptsetup.ts'
import { addMember, disksToAdd, eraseMember, findEmpty, findLocked } from './members.ts'
import { deleteRecord, type LuksRecord, loadRecord, saveRecord } from './record.ts'

interface LuksContext extends DriverContext {
  readonly inner: StorageDriver
}

/**
 * Wraps the storage driver `inner` so that pools with `encryption` are stored on LUKS-encrypted
 * disks. Calls for other pools, and all volume and snapshot calls, go straight to `inner`.
 */
export function withEncryption(inner: StorageDriver, options: DriverOptions): StorageDriver {
  const context: LuksContext = { ...driverContext(options), inner }
  return {
    ...inner,
    preparePool: (pool, callOptions = {}) =>
      pool.encryption
        ? preparePool(context, pool, pool.encryption, callOptions)
        : inner.preparePool(pool, callOptions),
    listPool: (pool, callOptions = {}) =>
      pool.encryption ? listPool(context, pool, callOptions) : inner.listPool(pool, callOptions),
    removePool: (pool, callOptions = {}) =>
      pool.encryption
        ? removePool(context, pool, callOptions)
        : inner.removePool(pool, callOptions),
  }
}

/**
 * Unlocks the pool's encrypted disks, encrypts any disks that are new in its spec, and has the
 * wrapped (`inner`) driver prepare the pool on the decrypted devices.
 */
async function preparePool(
  context: LuksContext,
  pool: PoolConfig,
  encryption: PoolEncryption,
  callOptions: CallOptions,
): Promise<PoolState> {
  const { inner, runner } = context
  let record =
    (await loadRecord(context, pool)) ??
    (await createRecord(context, pool, encryption, callOptions))
  await unlock(context, pool, record, callOptions)

  const newDisks = disksToAdd(pool, record)
  if (newDisks.length > 0) {
    // Prepare an existing pool on its current disks first, so that it works even if a new disk
    // cannot be added. `initialDisks` is set only until the pool's creation is complete.
    const isExistingPool = !record.initialDisks
    if (isExistingPool) await inner.preparePool(innerPoolConfig(pool, record), callOptions)

    const key = await unsealKey(runner, record.sealedKey, callOptions.signal)
    for (const disk of newDisks) {
      callOptions.signal?.throwIfAborted()
      record = await addMember(context, pool, record, { disk, key })
    }
  }

  const state = await inner.preparePool(innerPoolConfig(pool, record), callOptions)

  // Clearing `initialDisks` marks the creation as complete, so the disks are not wiped again.
  await saveRecord(context, pool, { ...record, initialDisks: undefined })
  return state
}

/**
 * Starts a new encrypted pool: checks that its disks are free, generates its sealed key, and saves
 * the node's encryption record. Does not write to the pool's disks yet.
 */
async function createRecord(
  context: LuksContext,
  pool: PoolConfig,
  encryption: PoolEncryption,
  { signal }: CallOptions,
): Promise<LuksRecord> {
  const { disks = [], wipe = false } = pool
  requireNewPool(pool, await readPoolRecord(context.stateDirectory, pool))

  if (disks.length === 0) {
    throw new KeelsonError('INVALID_ARGUMENT', `encrypted pool ${pool.name} has no disks`)
  }

  await requireTool('cryptsetup')
  await requireTool('clevis')
  await checkDisksFree(context.runner, disks, { wipe, signal })

  const sealedKey = await createSealedKey(context.runner, encryption, signal)
  return saveRecord(context, pool, { sealedKey, members: [], initialDisks: disks })
}

/**
 * Opens the pool's locked disks with the key that the TPM or Tang releases. Throws UNAVAILABLE,
 * reason `locked`, if that fails.
 */
async function unlock(
  { runner }: LuksContext,
  pool: PoolConfig,
  record: LuksRecord,
  { signal }: CallOptions,
): Promise<void> {
  const locked = await findLocked(runner, record)
  if (locked.length === 0) return

  try {
    const key = await unsealKey(runner, record.sealedKey, signal)
    for (const { disk, uuid } of locked) await openDisk(runner, disk, uuid, key)
  } catch (cause) {
    throw lockedPoolError(pool, cause)
  }
}

/**
 * Lists an encrypted pool through the wrapped driver, and reports disks that are yet to be added as
 * a pending repair. Throws if the pool is missing, locked or still being created.
 */
async function listPool(
  context: LuksContext,
  pool: PoolConfig,
  callOptions: CallOptions,
): Promise<PoolInventory> {
  const record = await loadRecord(context, pool)
  if (!record) throw vanishedPoolError(pool)
  if ((await findLocked(context.runner, record)).length > 0) throw lockedPoolError(pool)

  // `initialDisks` is set until the pool's creation is complete, and a retried creation may wipe
  // those disks. If the pool looked usable already, a volume could be created and then wiped.
  if (record.initialDisks) {
    throw new KeelsonError('FAILED_PRECONDITION', `pool ${pool.name} is still being created`)
  }

  const inventory = await context.inner.listPool(innerPoolConfig(pool, record), callOptions)
  const repair = describeAddedDisks(disksToAdd(pool, record))
  return repair ? { ...inventory, state: { ...inventory.state, repair } } : inventory
}

/**
 * Removes an encrypted pool through the wrapped driver, then erases its disks that are left empty.
 * If the pool cannot be unlocked and `callOptions.lost` is set, only the node's records of it are
 * dropped, and the locked disks stay untouched.
 */
async function removePool(
  context: LuksContext,
  pool: PoolConfig,
  callOptions: RemovePoolOptions,
): Promise<void> {
  let record = await loadRecord(context, pool)

  // Without a record, there are no decrypted devices to give the wrapped driver as its disks.
  if (!record) return context.inner.removePool({ ...pool, disks: [] }, callOptions)

  // Once `isErasing` is saved, the record lists only the disks to erase. A removal that resumes
  // after a crash skips this block, because disks whose keys are erased cannot be unlocked.
  if (!record.isErasing) {
    await unlock(context, pool, record, callOptions).catch((error: unknown) => {
      if (!callOptions.lost) throw error
    })
    await context.inner.removePool(innerPoolConfig(pool, record), callOptions)
    const emptyMembers = await findEmpty(context.runner, record)
    record = await saveRecord(context, pool, { ...record, members: emptyMembers, isErasing: true })
  }

  for (const member of record.members) await eraseMember(context, member)
  await deleteRecord(context, pool)
}

/**
 * The pool's config for the inner driver, on the decrypted devices. A new pool's devices are wiped,
 * because they decrypt to noise that can look like a signature.
 */
function innerPoolConfig(pool: PoolConfig, { initialDisks, members }: LuksRecord): PoolConfig {
  const disks = members.map(({ uuid }) => decryptedDevicePath(uuid))
  const isBeingCreated = initialDisks !== undefined
  return { ...pool, disks, wipe: isBeingCreated }
}

function lockedPoolError({ name }: PoolConfig, cause?: unknown): KeelsonError {
  const details = cause instanceof KeelsonError ? cause.details : []
  const options = { reason: 'locked', cause, details } as const
  return new KeelsonError('UNAVAILABLE', `pool ${name} is locked`, options)
}
