/** The CSI node plugin, which mounts this node's volumes for pods. */
import { dirname, join } from 'node:path'
import { servePlugin } from '@keelson/shared/csi'
import { NodeService } from '@keelson/shared/csi-api'
import type { SocketServerOptions } from '@keelson/shared/grpc'
import { createNodeService, type NodeServiceOptions } from './node-service.ts'

/** The options of the Node service and of its Unix socket. */
export interface NodePluginOptions
  extends Omit<NodeServiceOptions, 'directory'>,
    SocketServerOptions {
  readonly version: string
}

/** Serves this node's kubelet. Throws FAILED_PRECONDITION if the socket is unavailable. */
export function serveNodePlugin(options: NodePluginOptions) {
  const { log, path, rng, version } = options
  const handlers = createNodeService({ ...options, directory: join(dirname(path), 'pods') })
  return servePlugin({ handlers, log, path, rng, service: NodeService, version })
}
