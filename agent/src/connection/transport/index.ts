/** The transport of the agent's coordinator session: gRPC with mutual TLS. */
export * from './grpc-transport.ts'
