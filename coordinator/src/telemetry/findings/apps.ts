/**
 * Reports managed apps that stay unready or whose backups fail, and failing layer controllers.
 * They are in Kubernetes, not in the cluster state.
 */
import { type App, BACKUPS_FAILING, type Condition } from '@keelson/shared/model'
import { notReady, SETUP_DELAY_MS, TRANSFER_DELAY_MS } from '../../kinds/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** An app that had a problem when the Kubernetes layer was last asked. */
export interface TroubledApp {
  readonly app: App
  /** Absent while it is Ready. */
  readonly unreadySince?: number
  readonly seenAt: number
}

/** The oldest failure of one of the Kubernetes layer's controllers. */
export interface LayerFailure {
  readonly message: string
  readonly since: number
  readonly seenAt: number
}

/** A finding outlasts a restart of the layer, but not its removal. */
const VALID_MS = 600_000
/** Archiving fails for a moment whenever a server restarts. */
const BACKUP_DELAY_MS = 600_000
/** A controller fails while the operator or API server that it needs restarts. */
const FAILURE_DELAY_MS = 600_000

const COMMANDS = { command: 'keelson app show {}', commandOfMany: 'keelson app list' }

/** The condition that says that the app's own backups fail or are overdue. */
export function backupFailure({ status }: App): Condition | undefined {
  return status.conditions.find((one) => one.type === BACKUPS_FAILING && one.status === 'True')
}

/** `apps` are by "tenant-shop/Postgres/db". */
export function appFindings(
  apps: ReadonlyMap<string, TroubledApp> | undefined,
  now: number,
): readonly FindingGroup[] {
  const recent = [...(apps ?? [])].filter(([, { seenAt }]) => now - seenAt <= VALID_MS)
  return [unreadyApps(recent), unsavedApps(recent)]
}

function unreadyApps(apps: readonly (readonly [string, TroubledApp])[]): FindingGroup {
  const cases = apps.flatMap(([id, { app, seenAt, unreadySince: since }]) => {
    const { conditions, phase } = app.status
    // A new app has to download its images.
    const delayMs = phase === 'Blocked' ? SETUP_DELAY_MS : TRANSFER_DELAY_MS
    if (since === undefined || seenAt - since < delayMs) return []

    const cause = conditions.find(({ status, type }) => type === 'Ready' && status !== 'True')
    return { subject: `app/${id}`, since, message: cause?.message || `it is ${phase}` }
  })

  return { ...notReady('AppNotReady', 'app'), ...COMMANDS, cases }
}

function unsavedApps(apps: readonly (readonly [string, TroubledApp])[]): FindingGroup {
  const cases = apps.flatMap(([id, { app, seenAt }]) => {
    const failure = backupFailure(app)
    if (!failure || seenAt - failure.lastTransitionAt < BACKUP_DELAY_MS) return []

    return { subject: `app/${id}`, since: failure.lastTransitionAt, message: failure.message }
  })

  return {
    reason: 'AppBackupFailing',
    urgency: 'Soon',
    one: 'App {} is not being backed up',
    many: '{} apps are not being backed up',
    ...COMMANDS,
    cases,
  }
}

/** `failures` are by controller. */
export function layerFindings(
  failures: ReadonlyMap<string, LayerFailure> | undefined,
  now: number,
): FindingGroup {
  const cases = [...(failures ?? [])]
    .filter(
      ([, { seenAt, since }]) => now - seenAt <= VALID_MS && seenAt - since >= FAILURE_DELAY_MS,
    )
    .map(([name, { message, since }]) => ({ subject: `controller/${name}`, message, since }))

  return {
    reason: 'KubernetesControllerFailing',
    urgency: 'Soon',
    one: "The Kubernetes layer's controller {} is failing",
    many: "{} of the Kubernetes layer's controllers are failing",
    command: 'keelson cluster status -o wide',
    cases,
  }
}
