/** AppService, and the connection to the Kubernetes layer that answers it. */
export { appHandlers } from './apps.ts'
export { layerHandlers } from './kubernetes-layer.ts'
