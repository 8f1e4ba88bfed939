/** Serves a CSI controller or node plugin on a Unix socket. */
import {
  type IdentityService as Identity,
  IdentityService,
  PluginCapability_Service_Type,
  PluginCapability_VolumeExpansion_Type,
} from '../csi-api/index.ts'
import { KeelsonError } from '../errors/index.ts'
import {
  createSocketServer,
  type ServiceHandlers,
  type ServiceMethods,
  type SocketServerOptions,
  type UnaryHandler,
} from '../grpc/index.ts'

/** Name of the driver, as classes and volumes in Kubernetes give it. */
export const DRIVER = 'csi.keelson.io'
/** The Kubernetes node label that holds the Keelson node name. */
export const NODE_SEGMENT = 'csi.keelson.io/node'

/** A half of the driver. */
export interface Plugin<Methods extends ServiceMethods> extends SocketServerOptions {
  readonly service: Methods
  readonly handlers: ServiceHandlers<Methods>
  readonly version: string
}

/** Answers calls on a socket until it is closed. Raises FAILED_PRECONDITION if it cannot listen. */
export async function servePlugin<Methods extends ServiceMethods>({
  handlers,
  service,
  version,
  ...options
}: Plugin<Methods>): Promise<{ close(graceMs: number): Promise<void> }> {
  const server = createSocketServer(options)
  const told = Object.entries(handlers).map(([name, handler]) => [
    name,
    tellingAll(handler as UnaryHandler<unknown, unknown>),
  ])

  server.serve(IdentityService, identityOf(version))
  server.serve(service, Object.fromEntries(told))
  await server.listen()
  return server
}

function identityOf(vendorVersion: string): ServiceHandlers<Identity> {
  const { CONTROLLER_SERVICE, VOLUME_ACCESSIBILITY_CONSTRAINTS } = PluginCapability_Service_Type
  const services = [CONTROLLER_SERVICE, VOLUME_ACCESSIBILITY_CONSTRAINTS].map((type) => ({
    type: { $case: 'service' as const, value: { type } },
  }))

  const { ONLINE } = PluginCapability_VolumeExpansion_Type
  const growth = { type: { $case: 'volumeExpansion' as const, value: { type: ONLINE } } }
  return {
    getPluginInfo: async () => ({ name: DRIVER, vendorVersion }),
    getPluginCapabilities: async () => ({ capabilities: [...services, growth] }),
    probe: async () => ({ ready: true }),
  }
}

/** People see only the message in Kubernetes' events: numbers and remedies have to be in it. */
function tellingAll<Req, Res>(handler: UnaryHandler<Req, Res>): UnaryHandler<Req, Res> {
  return async (request, context) => {
    try {
      return await handler(request, context)
    } catch (error) {
      if (!(error instanceof KeelsonError) || error.details.length === 0) throw error

      const { cause, code, details, message } = error
      throw new KeelsonError(code, [message, ...details].join('; '), { cause })
    }
  }
}
