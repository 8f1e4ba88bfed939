/** A single-node Kubernetes cluster with real pods; see README.md. */
export * from './command.ts'
export * from './images.ts'
export * from './keelson.ts'
export * from './node.ts'
export * from './stand-ins.ts'
export * from './workloads.ts'
