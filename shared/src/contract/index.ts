/**
 * Runtime descriptors of the protobuf API: the methods common to all resources, and each method's
 * messages.
 */
export * from './messages.ts'
export * from './resource.ts'
