/** Assembles and starts everything that keelson-kubernetes runs, apart from the CSI controller. */
import { LayerServiceService } from '@keelson/shared/api'
import type { App } from '@keelson/shared/apps'
import { isCode } from '@keelson/shared/errors'
import type { Channel } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import {
  buildEvent,
  type Connection,
  collectionPath,
  createApiServer,
  EVENTS,
  type KubeObject,
  keyOf,
  type ObjectKind,
} from './api-server/index.ts'
import { createAppRequestHandlers, serveAppRequests } from './app-requests/index.ts'
import type { Cluster } from './cluster/index.ts'
import { createFailureReporter, type RunningQueues, runControllers } from './controllers/index.ts'
import { type ExtenderState, serveScheduler } from './extender/index.ts'
import {
  CLAIMS,
  type ControllerContext,
  createAllControllers,
  createClaimLookup,
  PERSISTENT_VOLUMES,
  watchNodeMapping,
} from './kinds/index.ts'
import { createMirror, type Mirror } from './mirror/index.ts'

export interface LayerOptions {
  /** The built-in apps. */
  readonly apps: readonly App[]
  readonly connection: Connection
  /** The coordinators, who ask for their users. */
  readonly channel: Channel
  readonly cluster: Cluster
  readonly log: Logger
  /** Where the scheduler asks; undefined if it does not. */
  readonly schedulerPort: number | undefined
  /** Ends it. */
  readonly signal: AbortSignal
  readonly version: string
}

/** After this many consecutive failures, a failure is logged as an error. */
const PATIENCE = 5

/** Works until the signal ends it. Raises FAILED_PRECONDITION if a port is taken. */
export async function startLayer(options: LayerOptions): Promise<void> {
  const { channel, cluster, connection, log, schedulerPort, signal, version } = options
  const common = { clock: systemClock, rng: systemRng, signal }
  const mirrors = new Map<string, Mirror<KubeObject>>()
  const running: RunningQueues = new Set()
  const api = createApiServer(connection, systemRng, (kind, key) =>
    mirrors.get(collectionPath(kind))?.expect(key),
  )

  const world: ControllerContext = {
    api,
    cluster,
    log,
    now: systemClock.now,
    objects<T extends KubeObject>(kind: ObjectKind, pick?: (object: T) => T) {
      const name = collectionPath(kind)
      const mirror =
        mirrors.get(name) ??
        createMirror<KubeObject>({
          ...common,
          keyOf,
          async *watch(from, until) {
            for await (const step of api.watch<T>(kind, from, until)) {
              yield { ...step, item: step.item && (pick?.(step.item) ?? step.item) }
            }
          },
          onInterruption(err) {
            // A kind is not there before its definition was installed.
            const isMissing = isCode(err.cause, 'NOT_FOUND')
            log[isMissing ? 'info' : 'warn']({ err }, `will go on watching ${kind.plural}`)
          },
        })

      mirrors.set(name, mirror)
      return mirror as Mirror<T>
    },
    run(controllers) {
      const end = new AbortController()
      const queues = runControllers(controllers, {
        ...common,
        signal: AbortSignal.any([signal, end.signal]),
        onFailure(controller, key, error, failures) {
          const level = failures >= PATIENCE ? 'error' : 'info'
          log[level]({ controller, err: error, failures, item: key }, 'will try again')
        },
      })

      running.add(queues)

      return () => {
        running.delete(queues)
        end.abort()
      }
    },
    tell(happening) {
      const event = buildEvent(happening, systemClock.now())
      api.apply(EVENTS, event).catch((err) => log.debug({ err }, 'an event is lost'))
    },
  }

  const catalogue = new Map(options.apps.map((app) => [app.plural, app]))
  world.run(createAllControllers(world, version, catalogue))
  world.run([
    createFailureReporter(running, systemClock.now, (failures) =>
      cluster.report(LayerServiceService.reportFailures, { failures }),
    ),
  ])

  void serveAppRequests(createAppRequestHandlers(world, catalogue), {
    ...common,
    channel,
    onInterruption: (err) => log.info({ err }, 'will call the coordinator again for questions'),
  })

  if (schedulerPort !== undefined) await serveScheduler(schedulerPort, pictureOf(world), signal)
}

function pictureOf(world: ControllerContext): ExtenderState {
  const { hostOf, listed } = watchNodeMapping(world)
  const lists = [CLAIMS, PERSISTENT_VOLUMES].map((kind) => world.objects(kind).listed)
  return {
    claimed: createClaimLookup(world),
    hostOf,
    hosts: world.cluster.nodes.all,
    classes: world.cluster.storageClasses.all,
    listed: Promise.all([listed, ...lists]),
  }
}
