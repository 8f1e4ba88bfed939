/**
 * The generated protobuf code that agents use, exported separately so that they do not load the
 * whole API.
 */
export * from '../gen/keelson/agent/v1/agent.ts'
