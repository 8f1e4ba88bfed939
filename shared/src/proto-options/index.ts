/** Keelson's protobuf options. The generator uses this module, so it imports no generated code. */
export * from './options.ts'
