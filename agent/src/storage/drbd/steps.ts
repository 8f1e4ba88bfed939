/** Performs each step that the DRBD planner can choose. */
import { KeelsonError } from '@keelson/shared/errors'
import { isLinked } from '@keelson/shared/model'
import { ensureDeviceLink } from '../pools/index.ts'
import { adjustResource } from './adjust.ts'
import { configureResource, takeDown } from './configure.ts'
import { type ResourceContext, stepRetryKey } from './context.ts'
import { makeMetadata } from './create-metadata.ts'
import { confirmFirstSync, isUnwritten, resolveDispute } from './handshake.ts'
import { requireClosed, rethrowWithHolders } from './in-use.ts'
import { setSyncPaused, startOnlineVerify } from './peer-steps.ts'
import {
  canAutoResolveSplitBrain,
  findRecordUpdates,
  type ResourcePlanInput,
  type StepName,
} from './plan.ts'
import { acceptsOutdatedData, needsForcedDemotion, overridesQuorum } from './plan-role.ts'
import { checkPort } from './port.ts'
import { restartInitialSync } from './restart-sync.ts'

/** Does one step; resolves when its effect is seen, or when others have to do their part first. */
export type Step = (subject: ResourceContext) => Promise<void>

/** A node that is using the volume should reconnect quickly. */
const CONNECT_IN_USE_MS = 15_000

/** Every step by name. */
export const STEPS: Readonly<Record<StepName, Step>> = {
  takeDown,
  makeMetadata,
  configure: configureResource,
  attach: (subject) => patiently(subject, 'attach', () => attach(subject)),
  remember: (subject) => subject.remember(findRecordUpdates(situationOf(subject)) ?? {}),
  demote,
  // These two back off separately, so that a long-open device cannot prolong dual-primary mode.
  tryDemote: (subject) => patiently(subject, 'tryDemote', () => giveWay(subject)),
  yield: (subject) => patiently(subject, 'yield', () => giveWay(subject)),
  discard: (subject) => patiently(subject, 'discard', () => discard(subject)),
  async disconnect(subject) {
    await adm(subject, 'disconnect')
    await subject.settle((kernel) => isStandingAlone(kernel))
  },
  connect: (subject) => patiently(subject, 'connect', () => connect(subject)),
  restartSync: (subject) =>
    patiently(subject, 'restartSync', async () => {
      await restartInitialSync(subject)

      // Back off, in case the peers refuse for another reason.
      return false
    }),
  firstSync,
  confirmFirstSync,
  resolveDispute: (subject) => patiently(subject, 'resolveDispute', () => resolveDispute(subject)),
  resize: (subject) => patiently(subject, 'resize', () => resize(subject)),
  promote: (subject) => patiently(subject, 'promote', () => promote(subject)),
  pauseSync: (subject) => setSyncPaused(subject, true),
  resumeSync: (subject) => setSyncPaused(subject, false),
  verify: (subject) => patiently(subject, 'verify', () => startOnlineVerify(subject)),
}

type Kernel = ReturnType<ResourceContext['kernel']>

const isStandingAlone = (kernel: Kernel) =>
  !!kernel?.peers.every((peer) => peer.connection === 'StandAlone')

/** Runs a step whose next try is due later each time; one that succeeds is forgotten. */
async function patiently(
  subject: ResourceContext,
  step: StepName,
  action: () => Promise<boolean>,
): Promise<void> {
  const { attempts } = subject.context
  const key = stepRetryKey(subject.config.uid, step)
  const isInUse = subject.config.replication.primary
  attempts.note(key, isInUse ? CONNECT_IN_USE_MS : undefined)

  // A step that fails is the caller's to try again, and stays lacking so that the error is seen.
  const hadEffect = await action().catch((error) => {
    attempts.forget(key)
    throw error
  })
  if (hadEffect) attempts.forget(key)
}

function adm({ context, config, signal }: ResourceContext, command: string, ...options: string[]) {
  const args = options.length === 0 ? [command] : ['--', ...options, command]
  return context.tools.adm(context.files.pathOf(config.name), [...args, config.name], { signal })
}

async function attach(subject: ResourceContext): Promise<boolean> {
  await configureResource(subject)
  return subject.settle((kernel) => kernel?.device?.disk !== 'Diskless')
}

async function demote(subject: ResourceContext): Promise<void> {
  const { config, context, signal } = subject
  if (needsForcedDemotion(situationOf(subject))) {
    context.warn(`forcing volume ${config.name} to Secondary: its pending I/O will fail`)
    await context.tools.setup(['secondary', config.name, '--force=yes'], { signal })
  } else {
    await requireClosed(context, config)
    await adm(subject, 'secondary').catch((error) => rethrowWithHolders(config, error))
  }

  await subject.settle((kernel) => kernel?.role === 'Secondary')
}

/** A node that has the device open is using it, and stays primary. */
async function giveWay(subject: ResourceContext): Promise<boolean> {
  try {
    await demote(subject)
    return true
  } catch (error) {
    if (error instanceof KeelsonError && error.reason === 'in-use') return false
    throw error
  }
}

async function promote(subject: ResourceContext): Promise<boolean> {
  const situation = situationOf(subject)
  const force = acceptsOutdatedData(situation) || overridesQuorum(situation) ? ['--force'] : []
  await adm(subject, 'primary', ...force).catch((error) =>
    rethrowWithHolders(subject.config, error),
  )
  await linkDevice(subject)
  return subject.settle((kernel) => kernel?.role === 'Primary')
}

/** Points the path that consumers know to the device. */
async function linkDevice({ context, config }: ResourceContext): Promise<void> {
  await ensureDeviceLink(context.deviceDirectory, config, `/dev/drbd${config.minor}`)
}

async function connect(subject: ResourceContext): Promise<boolean> {
  const { config, context, kernel, record } = subject
  // One that has given up all its connections does not listen any more.
  if (isStandingAlone(kernel())) await checkPort(config)

  if (
    canAutoResolveSplitBrain({ config, kernel: kernel(), record: record() }) &&
    (await isUnwritten(subject))
  ) {
    return discard(subject)
  }

  // Connects what is not connected, and leaves the others as they are.
  await adjustResource(context, config.name, subject.signal)

  // A connection that is refused again ends within a moment of having been made.
  return subject.settle((kernel) => !!kernel?.peers.length && kernel.peers.every(isLinked))
}

/** Discards local writes made since the split brain. */
async function discard(subject: ResourceContext): Promise<boolean> {
  const { config, kernel } = subject
  if (kernel()?.role === 'Primary') {
    const problem = `volume ${config.name} is in use on this node, so its changes cannot be discarded`
    throw new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use' })
  }

  if (!isStandingAlone(kernel())) {
    await adm(subject, 'disconnect')
    await subject.settle(isStandingAlone)
  }

  await adm(subject, 'connect', '--discard-my-data')
  return subject.settle((state) => !!state?.peers.some((peer) => peer.replication !== 'Off'))
}

/** Makes this node the source of the initial sync. */
async function firstSync(subject: ResourceContext): Promise<void> {
  const { context, config, signal } = subject
  const { firstSync: wanted, primary, peers } = config.replication
  const isAlone = !peers.some((peer) => peer.role === 'Diskful')
  if (wanted === 'Skip' && context.profile.canSkipFirstSync && !isAlone) {
    if (context.profile.kind !== 'Full') await subject.remember({ needsHandshake: true })

    const args = ['new-current-uuid', '--clear-bitmap', String(config.minor)]
    await context.tools.setup(args, { signal })
  } else {
    await adm(subject, 'primary', '--force')
    if (!primary) await adm(subject, 'secondary')
  }

  await subject.settle((kernel) => kernel?.device?.disk === 'UpToDate')
}

/**
 * Grows the device to the size that all backing devices allow. DRBD needs a primary for this; if
 * there is none, the diskful node with the lowest ID is promoted briefly.
 */
async function resize(subject: ResourceContext): Promise<boolean> {
  const { context, config, kernel, signal } = subject
  const isUsed = [kernel()?.role, ...(kernel()?.peers ?? []).map((peer) => peer.role)]
  const needsPrimary = !isUsed.includes('Primary')
  const others = config.replication.peers.filter(({ role }) => role === 'Diskful')
  const lowest = Math.min(config.nodeId, ...others.map(({ nodeId }) => nodeId))
  if (needsPrimary && lowest !== config.nodeId) return false
  if (needsPrimary) await adm(subject, 'primary')

  try {
    const size = `--size=${config.sizeBytes / 1024}k`
    // DRBD 8.4 keeps the size that it last agreed on with a peer, even if it has none.
    const isAlone = others.length === 0 && context.profile.kind !== 'Full'
    const flags = isAlone ? [size, '--assume-peer-has-space'] : [size]
    await context.tools.setup(['resize', String(config.minor), ...flags], { signal })
  } finally {
    if (needsPrimary) await adm(subject, 'secondary')
  }

  await context.watch.refresh()
  return subject.settle((state) => (state?.device?.sizeBytes ?? 0) >= config.sizeBytes)
}

function situationOf({ context, config, record, kernel }: ResourceContext): ResourcePlanInput {
  return {
    config,
    profile: context.profile,
    configHash: record().configHash,
    twoPrimaries: false,
    record: record(),
    kernel: kernel(),
    isDue: () => true,
  }
}
